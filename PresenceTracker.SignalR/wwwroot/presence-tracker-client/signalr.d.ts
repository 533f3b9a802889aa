import type * as SignalR from "@microsoft/signalr";
import type { TokenCallback } from "./types.js";
/** Builds a connection that skips negotiation, so that it needs no sticky sessions. */
export declare function buildHub(url: string, getToken: TokenCallback | undefined): Promise<SignalR.HubConnection>;
/**
 * Takes control of the two waits that SignalR neither limits nor cancels: for the token and for the WebSocket to open. While either is
 * pending, the connection can be neither stopped nor started.
 *
 * SignalR has no public access to the options of a built connection, and its browser bundle renames private fields, so the options are
 * recognized by their content. A connection without such a field is left unchanged.
 * @param getSignal Returns a signal that is aborted when the current connection attempt is no longer needed.
 */
export declare function interceptWaits(hub: SignalR.HubConnection, wrapTokenCallback: (callback: TokenCallback) => () => Promise<string>, getSignal: () => AbortSignal): void;
