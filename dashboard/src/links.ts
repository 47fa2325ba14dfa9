// Links to the manual, which every metaserver serves.
import {html} from 'lit-html';

export const MANUAL_PREFIX = '#manual/';

/** `target` is a path below docs/, with an optional anchor. */
export function manualLink(target: string, label: unknown) {
  return html`<a href=${MANUAL_PREFIX + target}>${label}</a>`;
}

/** Turns the manual pages that a text names into links. */
export function withManualLinks(text: string) {
  return text.split(/((?:\w+\/)*\w+\.md(?:#[\w-]+)?)/).map(
      (part, i) => i % 2 === 0 ? part : manualLink(part.replace(/^docs\//, ''), part));
}

export function hiddenPathsHint() {
  return html`Paths are hidden because the dashboard has no authentication. To show them, set
    “http_paths = 10” in each metaserver's
    ${manualLink('operations/configuration.md#http_paths', 'configuration')} and restart it.`;
}
