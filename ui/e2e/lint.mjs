// Runs ESLint on every JavaScript file of the repository that unlinted.txt does not name,
// and TypeScript's strict checkJs on those of them that are not tests.
import { readFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import js from '@eslint/js';
import { ESLint } from 'eslint';
import globals from 'globals';
import ts from 'typescript';

const root = fileURLToPath(new URL('../../', import.meta.url));
const unlinted = readFileSync(new URL('unlinted.txt', import.meta.url), 'utf8').split('\n').filter((l) => l && !l.startsWith('#'));
const tests = ['ui/e2e/', 'ui/static/test/'];

const eslint = new ESLint({
  cwd: root,
  overrideConfigFile: true,
  overrideConfig: [
    { ignores: ['bin/', 'build/', '.*/', '!.ci/', ...unlinted] },
    js.configs.recommended,
    { languageOptions: { globals: globals.browser } }, // tests run code in the page too
    { files: tests.map((dir) => `${dir}**/*.{js,mjs}`), languageOptions: { globals: globals.node } },
  ],
});
const results = await eslint.lintFiles('.');
process.stdout.write(await (await eslint.loadFormatter()).format(results));

// The command tsc would also report on the unlinted files that these import.
const sources = results.map((r) => r.filePath).filter((file) => !tests.some((dir) => file.startsWith(root + dir)));
const options = { allowJs: true, checkJs: true, strict: true, noEmit: true, types: [], target: ts.ScriptTarget.ES2023, module: ts.ModuleKind.Preserve };
const program = ts.createProgram(sources, options);
// If the generated types were missing, only types.d.ts would name the cause.
const typeErrors = [`${root}ui/static/types.d.ts`, ...sources].flatMap((file) => ts.getPreEmitDiagnostics(program, program.getSourceFile(file)));
process.stdout.write(ts.formatDiagnostics(typeErrors, ts.createCompilerHost(options)));

const problems = results.flatMap((r) => r.messages).length + typeErrors.length;
console.log(`${results.length} files linted, ${sources.length} type-checked, ${problems} problems`);
if (problems) process.exitCode = 1;
