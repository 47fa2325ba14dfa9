// Builds the page into the directory that is named. The same sources always give the same bytes.
import {copyFile, readFile} from 'node:fs/promises';
import {build} from 'esbuild';

const out = process.argv[2];
const licenses = await Promise.all(['lit-html/LICENSE', 'marked/LICENSE', 'uplot/LICENSE'].map(
    async (name) => `${name}:\n${await readFile(`node_modules/${name}`, 'utf8')}`));

await build({
  entryPoints: {app: 'src/main.ts', style: 'src/style.css'},
  outdir: out,
  bundle: true,
  minify: true,
  target: 'es2022',
  legalComments: 'none',
  footer: {js: `/* This file contains these libraries.\n\n${licenses.join('\n')}*/`},
});
for (const name of ['index.html', 'icon.svg']) await copyFile(`src/${name}`, `${out}/${name}`);
