import type { HubConnection } from "@microsoft/signalr";
import { FriendsList } from "./friends-list.js";
/**
 * Keeps a connection to a presence hub, and the presences on it: when it fails or breaks, connects again until `stop`, and joins again every
 * topic that was joined, with its latest meta.
 */
export declare class PresenceClient {
    #private;
    /** Who of some people is online, in whatever topic. */
    readonly friends: FriendsList;
    /** @param hub As built by SignalR, started or not; it may serve other calls as well. It needs no automatic reconnect of its own. */
    constructor(hub: HubConnection);
    /** Called whenever there is a connection; what was joined is being joined on it. */
    onConnected(callback: () => void): void;
    /** Called when a connection has ended otherwise than by `stop`, and for each attempt to connect that failed, with the reason where there is one. */
    onDisconnected(callback: (error: Error | undefined) => void): void;
    /** Begins to connect, and tries until there is a connection or `stop` is called: `onDisconnected` is told why it fails. */
    start(): void;
    /** Ends the connection and everything joined. The server lists the presences until their leave grace is over; `leave` ends one at once. */
    stop(): Promise<void>;
    /**
     * For who learns that the network has changed, or that the server can be reached. Makes the next attempt to connect at once, and those after it as if it were the first. If there
     * is a connection, finds out whether it still carries anything, and otherwise makes another. Called by itself when the page is shown after half a minute, or the machine is online again.
     */
    connectNow(): void;
}
