// Renders a page of the manual from Markdown tokens, so that no string is ever parsed as HTML.
import {html, nothing} from 'lit-html';
import {Lexer, type MarkedToken, type Token, type Tokens} from 'marked';

import {manualLink} from './links';
import {table} from './widgets';

const ROOT = 'file:///docs/';

/** Follows GitHub's rule, as the links within the manual do. */
function anchorOf(text: string): string {
  return `manual-${text.toLowerCase().replace(/[^\w -]/g, '').replaceAll(' ', '-')}`;
}

/** Links into the source tree become plain text, because only the manual is served. */
function link({href, tokens}: Tokens.Link, page: string) {
  const label = renderAll(tokens, page);
  if (/^https?:/.test(href)) return html`<a href=${href}>${label}</a>`;
  const target = new URL(href, ROOT + page).href.replace(/\/$/, '/README.md');
  return target.startsWith(ROOT) ? manualLink(target.slice(ROOT.length), label) : label;
}

/** The first cell of a row is an anchor, so that links can point to a health code or a key. */
function tableOf({header, rows}: Tokens.Table, page: string) {
  const cell = ({text, tokens}: Tokens.TableCell, column: number) =>
      html`<span id=${column === 0 ? anchorOf(text) : nothing}>${renderAll(tokens, page)}</span>`;
  const columns = header.map(({text}) => text.replaceAll('`', ''));
  return table(columns.join(', '), columns, Infinity, rows.map((row) => row.map(cell)));
}

function renderToken(token: MarkedToken, page: string): unknown {
  const inner = () => 'tokens' in token && token.tokens ? renderAll(token.tokens, page) :
                      'text' in token ? token.text : nothing;
  switch (token.type) {
    case 'heading':
      return token.depth === 1 ? html`<h2 id=${anchorOf(token.text)}>${inner()}</h2>` :
          html`<h3 id=${anchorOf(token.text)} aria-level=${token.depth + 1}>${inner()}</h3>`;
    case 'list':
      return token.ordered ? html`<ol start=${token.start}>${renderAll(token.items, page)}</ol>` :
                             html`<ul>${renderAll(token.items, page)}</ul>`;
    case 'list_item': return html`<li>${inner()}</li>`;
    case 'paragraph': return html`<p>${inner()}</p>`;
    case 'blockquote': return html`<blockquote>${inner()}</blockquote>`;
    case 'code': return html`<pre>${token.text}</pre>`;
    case 'codespan': return html`<code>${token.text}</code>`;
    case 'strong': return html`<b>${inner()}</b>`;
    case 'em': return html`<em>${inner()}</em>`;
    case 'br': return html`<br>`;
    case 'link': return link(token, page);
    case 'table': return tableOf(token, page);
    case 'image': return nothing;
    case 'html': return token.text.startsWith('<!--') ? nothing : token.text;
    default: return inner();
  }
}

function renderAll(tokens: Token[], page: string): unknown[] {
  return tokens.map((token) => renderToken(token as MarkedToken, page));
}

/** `page` is the path of the text below docs/. */
export function renderMarkdown(text: string, page: string): unknown[] {
  return renderAll(Lexer.lex(text), page);
}
