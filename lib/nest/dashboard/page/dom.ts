/* Builds elements and updates the page in place. A string always becomes a text node, and is never parsed as HTML. */

import { escapeInvisible } from './format.js';

export type Child = Node | string | false | undefined;
/** The nodes that have the focus and the text selection. */
type NodesInUse = readonly (Node | null)[];

/** Creates an element. `data-id` identifies it among its siblings across refreshes. */
export function h(tag: string, attributes: Readonly<Record<string, string>>, ...children: Child[]): HTMLElement {
  const element = document.createElement(tag);
  for (const [name, value] of Object.entries(attributes)) element.setAttribute(name, value);
  for (const child of children) if (child) element.append(toContent(child));
  return element;
}

export function getElement<T extends HTMLElement>(id: string, type: new () => T): T {
  const element = document.getElementById(id);
  if (element instanceof type) return element;
  throw new Error(`The page has no ${type.name} with the ID '${id}'.`);
}

/** Updates the children of the element with this ID. */
export function render(id: string, ...children: Child[]): void {
  // Read only once, because reading the selection after a change makes the browser compute the layout again.
  const inUse = [document.activeElement, getSelection()?.anchorNode ?? null];
  patchChildren(getElement(id, HTMLElement), toNodes(children), inUse);
}

function toNodes(children: readonly Child[]): Node[] {
  const fragment = new DocumentFragment();
  for (const child of children) if (child) fragment.append(toContent(child));
  return [...fragment.childNodes];
}

function toContent(child: Node | string): Node | string {
  return typeof child === 'string' ? escapeInvisible(child) : child;
}

/** Reuses the existing nodes, because replacing or moving a node ends its focus and its text selection. */
function patchChildren(parent: Node, wanted: readonly Node[], inUse: NodesInUse): void {
  const unused = Map.groupBy<string, ChildNode>(parent.childNodes, identify);
  const nodes = wanted.map((node) => {
    const existing = unused.get(identify(node))?.shift();
    if (existing) patchNode(existing, node, inUse);
    return existing ?? node;
  });
  for (const node of [...unused.values()].flat()) node.remove();
  let cursor = parent.firstChild;
  for (const node of nodes) {
    // A node that is in use stays where it is. The siblings that this skips are moved behind it later in the loop.
    if (node === cursor || (inUse.some((used) => node.contains(used)) && follows(node, cursor))) {
      cursor = node.nextSibling;
    } else parent.insertBefore(node, cursor);
  }
}

function patchNode(node: Node, wanted: Node, inUse: NodesInUse): void {
  if (node.isEqualNode(wanted)) return;

  if (!(node instanceof Element && wanted instanceof Element)) {
    if (node.nodeValue !== wanted.nodeValue) node.nodeValue = wanted.nodeValue;
    return;
  }

  // The user controls whether a <details> element is open.
  for (const name of node.getAttributeNames()) {
    if (name !== 'open' && !wanted.hasAttribute(name)) node.removeAttribute(name);
  }

  for (const { name, value } of wanted.attributes) {
    if (node.getAttribute(name) !== value) node.setAttribute(name, value);
  }

  patchChildren(node, [...wanted.childNodes], inUse);
}

function identify(node: Node): string {
  return node instanceof HTMLElement ? `${node.nodeName} ${node.getAttribute('data-id') ?? ''}` : node.nodeName;
}

function follows(node: Node, other: Node | null): boolean {
  return other !== null && (other.compareDocumentPosition(node) & Node.DOCUMENT_POSITION_FOLLOWING) !== 0;
}
