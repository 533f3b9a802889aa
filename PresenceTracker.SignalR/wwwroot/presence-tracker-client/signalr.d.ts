import type * as SignalR from "@microsoft/signalr";
import type { AbortableTokenCallback } from "./types.js";
/** Builds a connection that skips negotiation, so that it needs no sticky sessions. */
export declare function buildHub(url: string, getToken: AbortableTokenCallback | undefined): Promise<SignalR.HubConnection>;
/**
 * Replaces the token that SignalR sends with the requests of long polling and server-sent events. It would keep the first one, and close
 * the connection when the server rejects that. Its HTTP client is recognized by the token callback that it holds.
 */
export declare function setHttpToken(hub: SignalR.HubConnection, token: string): void;
/** Whether any call, including the application's own, has no reply yet. SignalR keeps their callbacks in an object, by number. */
export declare const hasPendingCalls: (hub: SignalR.HubConnection) => boolean;
/**
 * Takes control of the two waits that SignalR neither limits nor cancels: for the token and for the WebSocket to open. While either is
 * pending, the connection can be neither stopped nor started.
 *
 * SignalR has no public access to the options of a built connection, and its browser bundle renames private fields, so the options are
 * recognized by their content. A connection without such a field is left unchanged.
 * @param getSignal Returns a signal that is aborted when the current connection attempt is no longer needed.
 */
export declare function interceptWaits(hub: SignalR.HubConnection, wrapTokenCallback: (callback: AbortableTokenCallback) => () => Promise<string>, getSignal: () => AbortSignal): void;
