import { ReflectionKind } from 'typedoc';
import { findReferences, getComment, getExportedBases, getMembers, getSignatures } from './model.mjs';
import {
  getParameterName,
  printDeclaration,
  printModifiers,
  printName,
  printSignature,
  printType,
  printTypeParameters,
} from './signatures.mjs';

const TAG_LABELS = { '@returns': 'Returns', '@throws': 'Throws', '@deprecated': 'Deprecated.' };

const isMethod = (member) =>
  !member.kindOf(ReflectionKind.Constructor | ReflectionKind.Function) &&
  getSignatures(member) &&
  !member.parent.kindOf(ReflectionKind.Module);
/** The language is not `ts`, because test/package/docs compiles those blocks as examples. */
const codeBlock = (code) => `\`\`\`typescript\n${code}\n\`\`\``;
const listItem = (text) => `- ${text.replace(/\n(?=.)/g, '\n  ')}`;
const paragraphs = (...parts) => parts.flat().filter(Boolean).join('\n\n');

/** Returns the declarations that have a heading in the section of a symbol, with their titles. */
export function listHeadings(symbol) {
  return [symbol, ...getMembers(symbol).filter(isMethod)].map((declaration) => [declaration, getTitle(declaration)]);
}

function getTitle(declaration) {
  if (!isMethod(declaration)) return declaration.name + (declaration.kindOf(ReflectionKind.Function) ? '()' : '');
  const owner = declaration.parent.name === '__type' ? declaration.parent.parent : declaration.parent;
  const name = printName({ name: declaration.name, flags: {} });
  return name.startsWith('[') ? owner.name + name : `${owner.name}.${name}()`;
}

/** Writes the sections of one page as Markdown. */
export class SymbolWriter {
  #page;
  #links;

  constructor(page, links) {
    this.#page = page;
    this.#links = links;
  }

  symbol(symbol) {
    const heading = `### ${getTitle(symbol)}`;
    if (symbol.kindOf(ReflectionKind.Function)) return paragraphs(heading, this.#overloads(symbol));
    const members = getMembers(symbol);
    const constructor = members.find((member) => member.kindOf(ReflectionKind.Constructor));
    const properties = members.filter((member) => member !== constructor && !isMethod(member));
    const bases = getExportedBases(symbol).map(({ reflection }) => this.link(reflection));
    return paragraphs(
      heading,
      symbol.type && codeBlock(printDeclaration(symbol)),
      this.comment(getComment(symbol)),
      symbol.type
        ? this.#seeAlso([symbol], symbol)
        : symbol.typeParameters && `Type parameters: \`${printTypeParameters(symbol)}\`.`,
      bases.length > 0 && `Also has the members of ${bases.join(' and ')}.`,
      symbol.signatures && this.#overloads(symbol),
      constructor && this.#overloads(constructor),
      properties.map((property) => this.#property(property)).join('\n'),
      members.filter(isMethod).map((method) => paragraphs(`#### ${getTitle(method)}`, this.#overloads(method))),
    );
  }

  link(symbol) {
    return this.#links.code(this.#page, getTitle(symbol), symbol);
  }

  /** Writes one line with a link to the symbol, the first sentence of its comment, and links to its methods. */
  indexEntry(symbol) {
    // The main overload has the longest description. It is not always the first: `Locked` starts with a special case.
    const [comment] = [getComment(symbol), ...(symbol.signatures ?? []).flatMap((each) => each.comment ?? [])].sort(
      (a, b) => this.#text(b.summary).length - this.#text(a.summary).length,
    );
    const [sentence] = this.#text(comment.summary).split(/(?<=\.)\s+(?=[A-Z`[])|\n\n|\n(?=- |```)/);
    const description = comment.getTag('@deprecated')
      ? 'Deprecated.'
      : sentence.replaceAll('\n', ' ').replace(/:$/, '.');
    const methods = getMembers(symbol)
      .filter(isMethod)
      .map((method) => this.#links.code(this.#page, `${printName({ name: method.name, flags: {} })}()`, method));
    return `${this.link(symbol)}: ${description}${methods.length > 0 ? ` Methods: ${methods.join(', ')}.` : ''}`;
  }

  /** Writes the summary, followed by a list of the parameters and tags that have a description. */
  comment(comment, parameters = []) {
    const items = [
      ...parameters
        .filter((parameter) => parameter.comment)
        .map((parameter) => `\`${getParameterName(parameter)}\`: ${this.#text(parameter.comment.summary)}`),
      ...(comment?.blockTags ?? []).map((tag) => this.#tag(tag)),
    ];
    return paragraphs(this.#text(comment?.summary ?? []), items.map(listItem).join('\n'));
  }

  /** An overload without a comment of its own joins the code block of the previous overload. */
  #overloads(declaration) {
    const groups = [];
    for (const signature of getSignatures(declaration)) {
      // TypeDoc copies the comment of the first overload to those that have none.
      const summary = this.#text(signature.comment?.summary ?? []);
      if (groups.length > 0 && [groups[0].summary, ''].includes(summary)) groups.at(-1).signatures.push(signature);
      else
        groups.push({ summary, text: this.comment(signature.comment, signature.parameters), signatures: [signature] });
    }
    // A property that holds a function has its comment on the declaration.
    if (declaration.kindOf(ReflectionKind.Property)) groups[0].text ||= this.comment(declaration.comment);
    const print = (signature) => printSignature(signature, declaration);
    return paragraphs(
      groups.flatMap(({ text, signatures }) => [codeBlock(signatures.map(print).join('\n')), text]),
      this.#seeAlso(getSignatures(declaration), declaration.parent),
    );
  }

  #property(property) {
    const type = property.getSignature?.type ?? property.type;
    const references = findReferences([property]);
    const target = references.length === 1 ? references[0] : undefined;
    const name = `**\`${printModifiers(property)}${printName(property)}\`**`;
    const title = `${name}: ${this.#links.code(this.#page, printType(type, property.flags.isOptional), target)}`;
    const seeAlso = this.#seeAlso([property], target);
    const comment = this.comment(getComment(property));
    // A list cannot follow a line break.
    const separator = comment.startsWith('- ') ? '\n' : '\\\n';
    return listItem(title + separator + [comment, seeAlso].filter(Boolean).join(/^- /m.test(comment) ? '\n\n' : ' '));
  }

  /** A code block cannot contain links, so they follow it. */
  #seeAlso(declarations, except) {
    const links = findReferences(declarations).flatMap((symbol) => (symbol === except ? [] : this.link(symbol)));
    return links.length > 0 && `See ${links.join(', ')}.`;
  }

  #tag({ tag, content }) {
    const label = TAG_LABELS[tag];
    if (label === undefined) throw new Error(`The API reference cannot show ${tag}. Add the tag to TAG_LABELS.`);
    const linkError = (name) => this.#links.code(this.#page, name, this.#links.findByName(name));
    return `**${label}** ${this.#text(content).replace(/(?<![`\w])[A-Z]\w+Error\b(?!`)/g, linkError)}`;
  }

  #text(parts) {
    const write = ({ kind, text, target }) => {
      if (kind === 'inline-tag') return this.#links.code(this.#page, text, target);
      return kind === 'text' ? text.replaceAll('<', '\\<') : text;
    };
    return parts.map(write).join('').trim();
  }
}
