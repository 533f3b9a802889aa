/** Which of some keys are online, in any topic. The server is told of the keys on every connection. */
export declare class FriendsList {
    #private;
    /** The keys that are online; to be read only. As it was while there is no connection. */
    get online(): ReadonlySet<string>;
    /** A key has come online, or gone offline. `online` has the whole message then. */
    onChange(callback: (key: string, isOnline: boolean) => void): void;
    /**
     * The server does not take these keys. It is asked again, less and less often. If its reason names one of the keys, the client leaves out only that one meanwhile;
     * of several such, it asks for one at a time.
     */
    onError(callback: (error: Error) => void): void;
    /** Returns at once: `onChange` tells which of them are online. What can be nobody's key is not added, and `onError` tells that. */
    add(...keys: string[]): void;
    /** They are not `online` any more, without a call of `onChange`. */
    remove(...keys: string[]): void;
    /**
     * When each of some keys was last in any topic, by the clock of this computer, whether they are on the list or not: now, if it is in one; undefined if the server
     * does not know any more. Rejects with a ConnectionLostError or a RefusedError.
     */
    lastSeen(...keys: string[]): Promise<Map<string, Date | undefined>>;
}
