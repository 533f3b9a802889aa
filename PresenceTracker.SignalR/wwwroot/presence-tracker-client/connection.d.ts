import type { HubConnection } from "@microsoft/signalr";
import { RefusedError } from "./refused-error.js";
import { Session } from "./session.js";
export interface ConnectionObserver {
    /** Called once, before the first connection attempt. */
    hubCreated(hub: HubConnection): void;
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
    constructor(observer: ConnectionObserver);
    /** Aborted when the current session, or the current series of connection attempts, ends. */
    get phase(): AbortSignal;
    /** Sets the SignalR connection, or a function that builds it at the first attempt. */
    use(hub: HubConnection | (() => Promise<HubConnection>)): void;
    start(): void;
    stop(): Promise<void>;
    /** Skips the backoff or, if connected, checks that the server still responds. */
    connectNow(): void;
    /** Replaces the connection, so that the server authenticates the client again. */
    reconnectForToken(): void;
    /** Calls a hub method once. Rejects with a `ConnectionLostError` or a `RefusedError`. */
    invoke<T>(method: string, ...args: unknown[]): Promise<T>;
}
