// Lays out the API reference: an index, and one page for each entry point.
import { format } from 'oxfmt';
import { ReflectionKind } from 'typedoc';
import { ScriptError } from '../../../scripts/support/script.ts';
import { Links } from './links.mjs';
import { readEntryPoints } from './model.mjs';
import { listHeadings, SymbolWriter } from './symbol-writer.mjs';
import { findUndocumented } from './undocumented.mjs';

const NOTICE = '<!-- Generated from the TSDoc in lib/ by `npm run api:update`. Do not edit. -->';
const INDEX = 'README.md';
const HELPERS = 'Helper types';
/** Exported, but only the compiler's checks of `@Locked` use them. */
const EXPORTED_HELPERS = ['Verdict', 'Wrong'];
/** A page with at least this many headings has an index that describes the symbols in `DESCRIBED_SECTIONS`. */
const LONG_PAGE_HEADINGS = 20;
const DESCRIBED_SECTIONS = ['Decorators', 'Classes', 'Functions'];

/** A symbol belongs to the first section that accepts it. */
const SECTIONS = {
  Decorators: (symbol) => symbol.kindOf(ReflectionKind.Function) && /^[A-Z]/.test(symbol.name),
  Classes: (symbol) => symbol.kindOf(ReflectionKind.Class) && !symbol.name.endsWith('Error'),
  Functions: (symbol) => symbol.kindOf(ReflectionKind.Function),
  Errors: (symbol) => symbol.kindOf(ReflectionKind.Class),
  Constants: (symbol) => symbol.kindOf(ReflectionKind.Variable),
  Options: (symbol) => symbol.name.endsWith('Options'),
  Types: () => true,
};

/** Returns the file name and the text of each page. Throws if a part of the public API has no TSDoc. */
export async function generatePages() {
  const entryPoints = await readEntryPoints();
  const undocumented = findUndocumented(entryPoints);
  if (undocumented.length > 0)
    throw new ScriptError(`These parts of the public API have no TSDoc. Add it:\n  ${undocumented.join('\n  ')}`);

  const links = new Links();
  for (const entry of entryPoints) {
    for (const [title, symbols] of getSections(entry)) {
      links.addHeading(entry.page, title);
      for (const [declaration, heading] of symbols.flatMap(listHeadings))
        links.addHeading(entry.page, heading, declaration);
    }
  }
  const pages = [
    [INDEX, writeIndex(entryPoints, links)],
    ...entryPoints.map((entry) => [entry.page, writePage(entry, entryPoints, links)]),
  ];
  return await Promise.all(pages.map(async ([name, parts]) => [name, await formatPage(name, parts)]));
}

function getSections({ symbols, helpers }) {
  const titles = Object.keys(SECTIONS);
  const getTitle = (symbol) =>
    helpers.includes(symbol) || EXPORTED_HELPERS.includes(symbol.name)
      ? HELPERS
      : titles.find((title) => SECTIONS[title](symbol));
  return [...titles, HELPERS]
    .map((title) => [title, [...helpers, ...symbols].filter((symbol) => getTitle(symbol) === title)])
    .filter(([, members]) => members.length > 0);
}

function writeIndex(entryPoints, links) {
  const writer = new SymbolWriter(INDEX, links);
  const rows = entryPoints.map(({ specifier, page, module }) => {
    const [summary] = writer.comment(module.comment).split('\n\n');
    return `| [\`${specifier}\`](${page}) | ${summary.replaceAll('\n', ' ')} |`;
  });
  return [
    '# API reference',
    'Each entry point of the package has one page. If you are new to the package, read the [quick start](../guides/quick-start.md) first.',
    ['| Import from | Contents |', '| --- | --- |', ...rows].join('\n'),
    'See also [Options](../reference/options.md), [Errors](../reference/errors.md) and [Warnings](../reference/warnings.md).',
  ];
}

function writePage(entry, entryPoints, links) {
  const writer = new SymbolWriter(entry.page, links);
  const list = (symbols) => symbols.map((symbol) => writer.link(symbol)).join(', ');
  const sections = getSections(entry);
  const isLong = entry.symbols.flatMap(listHeadings).length >= LONG_PAGE_HEADINGS;
  const contents = sections
    .filter(([title]) => title !== HELPERS)
    .map(([title, all]) =>
      isLong && DESCRIBED_SECTIONS.includes(title)
        ? [`- **${title}:**`, ...all.map((symbol) => `  - ${writer.indexEntry(symbol)}`)].join('\n')
        : `- **${title}:** ${list(all)}`,
    );
  const reExports = entryPoints.flatMap(({ specifier, page, symbols }) => {
    const shared = symbols.filter((symbol) => entry.reExports.includes(symbol));
    const names = shared.length === symbols.length ? 'all exports' : list(shared);
    return shared.length === 0 ? [] : `- **From [\`${specifier}\`](${page}):** ${names}`;
  });
  return [
    `# ${entry.specifier}`,
    writer.comment(entry.module.comment),
    ...(isLong ? ['## Index'] : []),
    `The [overview](${INDEX}) lists the other entry points. This one exports:`,
    [...contents, ...reExports].join('\n'),
    ...sections.flatMap(([title, symbols]) => [
      `## ${title}`,
      ...(title === HELPERS ? [introduceHelpers(entry, writer)] : []),
      ...symbols.map((symbol) => writer.symbol(symbol)),
    ]),
  ];
}

function introduceHelpers({ symbols }, writer) {
  const exported = symbols.filter(({ name }) => EXPORTED_HELPERS.includes(name)).map((symbol) => writer.link(symbol));
  const exceptions = exported.length > 0 ? `, except for ${exported.join(' and ')}` : '';
  return `These types appear in the signatures above, but cannot be imported${exceptions}.`;
}

async function formatPage(name, parts) {
  const { code, errors } = await format(name, [NOTICE, ...parts].join('\n\n'), {
    singleQuote: true,
    printWidth: 120,
    proseWrap: 'always',
  });
  if (errors.length > 0) throw new ScriptError(`oxfmt failed on ${name}: ${errors[0].message}`);
  return code;
}
