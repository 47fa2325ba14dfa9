// The files that a health item is about.
import {html, nothing} from 'lit-html';

import type {FilesAtRisk} from '../api';
import {bytes, count, counted, duration} from '../format';

// The age of younger figures is not worth a word.
const OLD_SECONDS = 5;

function amount(found: FilesAtRisk): string {
  const files = Number(found.files);
  if (files === 0) return found.complete ? 'No file has data there' : 'No file so far';
  return `${found.complete ? '' : 'At least '}${bytes(found.bytes)} in ${counted(files, 'file')}`;
}

function reservation(found: FilesAtRisk): string {
  if (found.failure) return ` (not all files were looked at: ${found.failure})`;
  if (!found.complete) return ' (the search goes on)';
  return found.age_seconds < OLD_SECONDS ? '' : ` (as of ${duration(found.age_seconds)} ago)`;
}

function rest(found: FilesAtRisk): string {
  const more = Number(found.files) - found.paths.length;
  if (more === 0) return '';
  if (found.paths.length > 0) return `and ${count(more)} more; “cairn copies” lists all.`;
  return '“cairn health” names them. This page does only if http_paths is set.';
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
