// VitePress sends the source of these functions to the browser, so they cannot use anything outside themselves.

/** Keeps a code such as `LOCK_LOST` as one word. */
const tokenize = (text) => text.split(/[^\p{L}\p{N}_]+/u);

/** Allows one typo in a long word. In a short one, `409` would find `400`. */
const fuzzy = (term) => (term.length > 6 ? 1 : false);

/** Compared with an exact match. */
const weights = { prefix: 0.2, fuzzy: 0.2 };

/** Ranks tasks and concepts before other reference pages, and those before the API, the internals and the changelog. */
const boostDocument = (url, term, { title, titles: parentTitles }) => {
  const isHeading = title.toLowerCase() === term;
  const isTopOfPage = parentTitles.length === 0;
  const weight = (isHeading ? 1.5 : 1) * (isTopOfPage ? 2 : 1);
  const isTask = /\/docs\/(guides|integrations|recipes|operations|backends)\//.test(url);
  const isConcept = /\/docs\/reference\/(keys|leases|nested-calls|fencing)\b/.test(url);
  if (isTask || isConcept) return weight;
  // A full name, such as `LockBusyError`, finds its definition.
  const isDefinition = isHeading && /[a-z][A-Z]|_/.test(title);
  return weight * (isDefinition || url.includes('/docs/reference/') ? 0.35 : 0.15);
};

export const search = {
  provider: 'local',
  options: { miniSearch: { options: { tokenize }, searchOptions: { fuzzy, weights, boostDocument } } },
};
