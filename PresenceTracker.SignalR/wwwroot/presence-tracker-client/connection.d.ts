import type { HubConnection } from "@microsoft/signalr";
import { type ClientIdentity } from "./client-identity.js";
import type { Log } from "./log.js";
import { RefusedError } from "./refused-error.js";
import { Session } from "./session.js";
/** The server's events on one SignalR connection. */
export interface HubEvents {
    /** Handles an event while the connection is the current one. */
    on(name: string, handler: (...args: any[]) => void): void;
    /** Handles an event after the client has moved from this connection to the next. */
    onPrevious(name: string, handler: (...args: any[]) => void): void;
}
export interface ConnectionObserver {
    /** Called before the first connection attempt, and for each attempt to move. */
    hubCreated(hub: HubConnection, events: HubEvents): void;
    askedToMove(): void;
    sessionStarted(session: Session): void;
    sessionEnded(): void;
    /** The server is closing the connection for a newer login. Reconnecting would end that login in turn. */
    replaced(error: RefusedError): void;
    /**
     * The connection was lost, or an attempt failed.
     * @param isForToken Whether the connection was closed to replace its token.
     */
    failed(error: Error | undefined, isForToken: boolean): void;
}
/** Keeps a SignalR connection open from `start` to `stop`. It knows nothing about subscriptions. */
export declare class Connection {
    #private;
    /** Undefined while disconnected. */
    session: Session | undefined;
    isStarted: boolean;
    constructor(identity: ClientIdentity, log: Log, observer: ConnectionObserver);
    /** Whether the client is connected to a node that is draining, and can open a second connection. */
    get isAskedToMove(): boolean;
    /** Aborted when the current session, or the current series of connection attempts, ends. */
    get phase(): AbortSignal;
    /** Sets the SignalR connection, or a function that builds it at the first attempt. */
    use(hub: HubConnection | (() => Promise<HubConnection>)): void;
    /** Opens a second connection, and waits until its hub responds to calls. The current session is not affected. */
    openNext(): Promise<HubConnection>;
    /** Starts a session on the result of `openNext`. The previous connection stays open until `closeOther` is called. */
    switchTo(next: HubConnection): Session;
    /** Closes the connection of a move that is not the current one. */
    closeOther(): void;
    start(): void;
    stop(): Promise<void>;
    /** Skips the backoff or, if connected, checks that the server still responds. */
    connectNow(): void;
    /** Replaces the connection, so that the server authenticates the client again. */
    reconnectForToken(): void;
    /** Calls a hub method once. Rejects with a `ConnectionLostError` or a `RefusedError`. */
    invoke<T>(method: string, ...args: unknown[]): Promise<T>;
    /** Ends the session now. Unless it was replaced, the client reconnects when SignalR reports that the connection has closed. */
    drop(cause?: Error): void;
}
