import assert from "node:assert/strict";
import { evaluateQuery } from "./model-view.js";

const describeItems = items =>
  items.map(([name, { keys, metas }]) => `${name}: ${keys === undefined ? metas.map(meta => [meta.phx_ref, meta.n]) : [keys, metas]}`);

/** The views of a random history, opened directly or like a React hook, with a record of their queries. */
export class HistoryViews {
  #context;

  // By slot. Each has its `kind` and `query`, `read()` and `close()`.
  #open = new Map();

  /** @param context Has the `library`, the `client` and its `store`. */
  constructor(context) {
    this.#context = context;
  }

  /** Changes the query of the view in the slot, or replaces the view if its kind or topic differs. Odd slots are hooks. */
  show(slot, kind, query) {
    const { library, client, store } = this.#context;
    const names = query.keys ?? query.topics;
    const before = this.#open.get(slot);
    if (slot % 2 === 1) {
      before?.close();
      const request = { kind, topic: query.topic, names, range: query, hookId: slot };
      const read = () => library.snapshotOfView(request, store.views.get(request));
      this.#open.set(slot, { kind, query, read, close: store.addView(request) });
    } else if (before?.kind === kind && before.query.topic === query.topic) {
      const setter = { page: "setRange", keys: "setKeys", counts: "setTopics" }[kind];
      before.read()[setter](names ?? query);
      before.query = query;
    } else {
      before?.close();
      const view =
        kind === "page" ? client.watchPage(query.topic, query)
        : kind === "keys" ? client.watchKeys(query.topic, names)
        : client.watchCounts(names);
      this.#open.set(slot, { kind, query, read: () => view, close: () => view.close() });
    }
  }

  close(slot) {
    this.#open.get(slot)?.close();
    this.#open.delete(slot);
  }

  closeAll() {
    this.#open.forEach((_, slot) => this.close(slot));
  }

  /** Compares each view with its query, evaluated on the lists that `entriesOf` returns. */
  assertEqualTo(entriesOf, { isBasicHub }) {
    for (const { kind, query, read } of this.#open.values()) {
      const { status, error, isLoading, users, counts, offset, total } = read();
      const expectedStatus =
        (query.keys ?? query.topics)?.length === 0 ? ["idle", undefined]
        : isBasicHub ? ["failed", "InvalidRequest"]
        : query.topic && !entriesOf(query.topic) ? ["retrying", "Forbidden"]
        : ["active", undefined];
      assert.deepEqual([status, error?.code, isLoading], [...expectedStatus, false], `the ${kind} view is ${status} (${error?.code})`);

      const expected = evaluateQuery(query, isBasicHub ? () => undefined : entriesOf);
      const items = describeItems(kind === "page" ? users.map(user => [user.key, user]) : [...(users ?? counts)]);
      const expectedItems = describeItems(expected.items);
      assert.deepEqual(items, expectedItems, `the ${kind} view shows [${items}] instead of [${expectedItems}]`);
      if (kind === "page" && !error) {
        assert.deepEqual([offset, total], [query.offset, expected.total]);
      }
    }
  }
}
