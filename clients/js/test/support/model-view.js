import { isDeepStrictEqual } from "node:util";

/**
 * Evaluates a view's query naively. Returns `items` as [key or topic, value] pairs, and `total` for a page.
 * @param entriesOf Returns the whole list of a topic, or undefined if the viewer may not list it.
 */
export function evaluateQuery({ topic, topics, keys, offset, limit }, entriesOf) {
  if (topics) {
    const countOf = entries => ({ keys: entries.length, metas: entries.flatMap(entry => entry.metas).length });
    return { items: topics.filter(name => entriesOf(name)).map(name => [name, countOf(Object.values(entriesOf(name)))]) };
  }

  const entries = entriesOf(topic) ?? {};
  const present = Object.keys(entries).sort();
  const shown = keys?.filter(key => present.includes(key)) ?? present.slice(offset, offset + limit);
  return { items: shown.map(key => [key, entries[key]]), total: keys ? undefined : present.length };
}

/** A view on the model server. */
export class ModelView {
  #sent;

  constructor(query) {
    this.query = query;
  }

  /** Returns what has changed since the previous frame, or undefined if nothing has. */
  nextFrame(entriesOf) {
    const { items, total } = evaluateQuery(this.query, entriesOf);
    const before = this.#sent;
    const now = (this.#sent = { items: new Map(items), total, order: this.query.limit && items.map(([key]) => key) });
    const set = items.filter(([name, item]) => !isDeepStrictEqual(item, before?.items.get(name)));
    const remove = [...(before?.items.keys() ?? [])].filter(name => !now.items.has(name));
    const frame = {
      ...(!before && { reset: true }),
      ...(set.length > 0 && { set: Object.fromEntries(set) }),
      ...(remove.length > 0 && { remove }),
      ...(!isDeepStrictEqual(now.order, before?.order) && { order: now.order }),
      ...(total !== before?.total && { total }),
    };
    return Object.keys(frame).length > 0 ? frame : undefined;
  }
}
