import { RefusedError } from "./refused-error.js";
/** Assigns the ids of a client's views, and routes the server's events to them. Ids are never reused, so late events are ignored. */
export class ViewRouter {
    #handlers = new Map();
    #nextId = 0;
    /** Returns the id. Its prefix sets it apart from the ids of views that the application opens on the same connection. */
    add(handler) {
        const id = `~${this.#nextId++}`;
        this.#handlers.set(id, handler);
        return id;
    }
    remove(id) {
        this.#handlers.delete(id);
    }
    handleEventsOf(hub) {
        hub.on("presence_view", (id, frame) => this.#handlers.get(id)?.received(frame));
        hub.on("presence_view_closed", (id, notice) => this.#handlers.get(id)?.closed(RefusedError.fromNotice(notice)));
    }
}
