/** Knows the page and the heading of each symbol and method, and writes links to them. */
export class Links {
  /** Maps a declaration to its `{ page, anchor }`. */
  #targets = new Map();
  #headingCounts = new Map();

  /** Call this in the order of the page, because GitHub numbers the anchors of equal headings. */
  addHeading(page, heading, declaration) {
    const slug = heading
      .toLowerCase()
      .replace(/[^\w -]/g, '')
      .replaceAll(' ', '-');
    const count = this.#headingCounts.get(`${page}#${slug}`) ?? 0;
    this.#headingCounts.set(`${page}#${slug}`, count + 1);
    if (declaration) this.#targets.set(declaration, { page, anchor: count === 0 ? slug : `${slug}-${count}` });
  }

  /** Returns `text` as code. It links to the heading of the declaration, or of the nearest parent that has one. */
  code(page, text, declaration) {
    const code = text.includes('`') ? `\`\` ${text} \`\`` : `\`${text}\``;
    let owner = declaration;
    while (owner && !this.#targets.has(owner)) owner = owner.parent;
    if (!owner) return code;
    const target = this.#targets.get(owner);
    return `[${code}](${target.page === page ? '' : target.page}#${target.anchor})`;
  }

  findByName(name) {
    return [...this.#targets.keys()].find((declaration) => declaration.name === name);
  }
}
