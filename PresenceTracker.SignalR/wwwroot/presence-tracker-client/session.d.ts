import type { HubConnection } from "@microsoft/signalr";
export declare const PROBE_METHOD = "presence.probe";
export declare const byteLength: (text: string) => number;
export declare const asError: (error: unknown) => Error;
export declare const isOpen: (hub: HubConnection) => boolean;
/** One established connection. Work that holds a session cannot continue on the next connection by accident. */
export declare class Session {
    #private;
    readonly startedAt: number;
    /** Aborted when the connection ends. */
    readonly ended: AbortSignal;
    /** Whether the hub has accepted `EnablePresenceNotices`. Servers before 0.3 and hubs that only offer some of our methods do not. */
    isStandardHub: boolean;
    hasAcceptedCall: boolean;
    readonly hub: HubConnection;
    /** Called when the last pending call has its reply. */
    onIdle: () => void;
    /** Called when the server has accepted a join. */
    onJoined: () => void;
    /**
     * @param isShared Whether the application can use the connection for its own calls.
     * @param drop Ends the connection because it has failed, or a newer login has replaced it.
     */
    constructor(hub: HubConnection, isShared: boolean, ended: AbortSignal, drop: (cause: Error) => void);
    get isIdle(): boolean;
    /** Calls a hub method. Rejects with a `RefusedError`, or with a `ConnectionLostError` if the session has ended. */
    invoke<T>(method: string, ...args: unknown[]): Promise<T>;
}
