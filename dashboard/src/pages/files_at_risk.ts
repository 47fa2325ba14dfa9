// The files that a health item is about.
import {html, nothing} from 'lit-html';

import type {FilesAtRisk} from '../api';
import {bytes, count, counted, duration} from '../format';
import {hiddenPathsHint} from '../links';

// The age of younger figures is not worth a word.
const OLD_SECONDS = 5;

function amount(found: FilesAtRisk): string {
  const files = Number(found.files);
  if (files === 0) return found.complete ? 'No files are affected' : 'No affected files found so far';
  return `${found.complete ? '' : 'At least '}${bytes(found.bytes)} in ${counted(files, 'file')}`;
}

function reservation(found: FilesAtRisk): string {
  if (found.failure) return ` (scan incomplete: ${found.failure})`;
  if (!found.complete) return ' (scan in progress)';
  return found.age_seconds < OLD_SECONDS ? '' : ` (as of ${duration(found.age_seconds)} ago)`;
}

function rest(found: FilesAtRisk) {
  const more = Number(found.files) - found.paths.length;
  if (more === 0) return '';
  if (found.paths.length > 0) return `and ${count(more)} more. Run “cairn copies” for the full list.`;
  return html`Run “cairn health” to list the files. ${hiddenPathsHint()}`;
}

export function filesAtRisk(found?: FilesAtRisk) {
  if (!found) return nothing;
  return html`
    <span class="files-at-risk">
      <b>${amount(found)}</b>${reservation(found)}.
      ${found.paths.map((path) => html`<code>${path}</code> `)}
      ${rest(found)}
    </span>`;
}
