import { passive } from "./listeners.js";
import { NO_GROUPS } from "./view-content.js";
/** The views of the mounted components. Keys of one topic share a view, and so do all counts, so that each row of a list can use a hook. */
export class HookViews {
    #views = new Map();
    #notify;
    constructor(notify) {
        this.#notify = passive(notify);
    }
    viewFor(request) {
        return this.#views.get(groupOf(request));
    }
    /** Opens, changes and closes views, so that they serve exactly these requests. */
    apply(client, requests) {
        const groups = new Map();
        for (const request of requests) {
            const group = groups.get(groupOf(request)) ?? { request, names: [] };
            groups.set(groupOf(request), group);
            if (request.kind !== "page") {
                request.names.forEach(name => group.names.push(name));
            }
        }
        for (const [id, view] of this.#views) {
            if (!groups.has(id)) {
                this.#views.delete(id);
                view.close();
            }
        }
        for (const [id, { request, names }] of groups) {
            if (request.kind === "page") {
                this.#getOrOpen(id, () => client.watchPage(request.topic, request.range)).setRange(request.range);
            }
            else if (request.kind === "keys") {
                this.#getOrOpen(id, () => client.watchKeys(request.topic, names)).setKeys(names);
            }
            else {
                this.#getOrOpen(id, () => client.watchCounts(names, { preview: request.preview })).setTopics(names);
            }
        }
    }
    closeAll() {
        this.#views.forEach(view => view.close());
        this.#views.clear();
    }
    #getOrOpen(id, open) {
        if (!this.#views.has(id)) {
            const view = open();
            view.addListener("change", this.#notify);
            view.addListener("status", this.#notify);
            this.#views.set(id, view);
        }
        return this.#views.get(id);
    }
}
const groupOf = (request) => request.kind === "page" ? `page ${request.hookId} ${request.topic}`
    : request.kind === "keys" ? `keys ${request.topic}`
        : `counts ${request.preview}`;
const LOADING_PAGE = {
    users: [], offset: 0, total: 0, groups: NO_GROUPS, isLoading: true, status: "pending", error: undefined,
};
/**
 * Returns the part of a view that one hook asked for.
 * @param view Undefined on the server, and until the component has mounted.
 */
export function snapshotOfView(request, view) {
    if (request.kind === "page") {
        const { users, offset, total, groups, isLoading, status, error } = view ?? LOADING_PAGE;
        return { users, offset, total, groups, isLoading, status, error };
    }
    const state = stateOfNames(request.names, view);
    return request.kind === "keys"
        ? { ...state, users: view?.select(request.names) ?? new Map() }
        : { ...state, counts: view?.select(request.names) ?? new Map() };
}
/** Returns `previous` if `next` has the same content, so that changes to other components' keys or topics cause no render. */
export function reuseIfEqual(previous, next) {
    const fields = Object.keys(next);
    return fields.every(field => previous[field] === next[field] || areEqualMaps(previous[field], next[field])) ? previous : next;
}
const areEqualMaps = (one, other) => one instanceof Map && other instanceof Map && one.size === other.size && [...one].every(([name, item]) => other.get(name) === item);
function stateOfNames(names, view) {
    if (names.length === 0) {
        return { isLoading: false, status: "idle", error: undefined };
    }
    const loaded = names.filter(name => view?.hasLoaded(name)).length;
    return view && (view.error || loaded === names.length)
        ? { isLoading: false, status: view.status, error: view.error }
        : { isLoading: loaded === 0, status: "pending", error: undefined };
}
