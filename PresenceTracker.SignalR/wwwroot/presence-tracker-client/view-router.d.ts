import type { HubEvents } from "./connection.js";
import { RefusedError } from "./refused-error.js";
import type { ViewFrame } from "./view-content.js";
export interface ViewHandler {
    received(frame: ViewFrame): void;
    closed(error: RefusedError): void;
}
/** Assigns the ids of a client's views, and routes the server's events to them. Ids are never reused, so late events are ignored. */
export declare class ViewRouter {
    #private;
    /** Returns the id. Its prefix sets it apart from the ids of views that the application opens on the same connection. */
    add(handler: ViewHandler): string;
    remove(id: string): void;
    handleEventsOf(hub: HubEvents): void;
}
