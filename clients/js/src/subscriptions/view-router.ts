import { type Notice, RefusedError } from "../common/refused-error.js";
import type { HubEvents } from "../connections/connection.js";
import type { ViewFrame } from "./view-content.js";

export interface ViewHandler {
  received(frame: ViewFrame): void;
  closed(error: RefusedError): void;
}

/** Assigns the ids of a client's views, and routes the server's events to them. Ids are never reused, so late events are ignored. */
export class ViewRouter {
  /** Closes the views that the elements can do without, and resolves when the server has. Returns undefined if there are none. */
  makeRoom: (() => Promise<void> | undefined) | undefined;
  readonly #handlers = new Map<string, ViewHandler>();
  #nextId = 0;

  /** Returns the id. Its prefix sets it apart from the ids of views that the application opens on the same connection. */
  add(handler: ViewHandler): string {
    const id = `~${this.#nextId++}`;
    this.#handlers.set(id, handler);
    return id;
  }

  remove(id: string): void {
    this.#handlers.delete(id);
  }

  handleEventsOf(hub: HubEvents): void {
    hub.on("presence_view", (id: string, frame: ViewFrame) => this.#handlers.get(id)?.received(frame));
    hub.on("presence_view_closed", (id: string, notice: Notice) => this.#handlers.get(id)?.closed(RefusedError.fromNotice(notice)));
  }
}
