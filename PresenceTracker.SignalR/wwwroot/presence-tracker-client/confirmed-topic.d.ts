import type { Session } from "./session.js";
import type { Feed } from "./topic-request.js";
/** This client's presence in a topic. */
export interface Membership {
    /** Distinguishes a join from the one before the last leave. */
    generation: number;
    key: string | null;
    metaJson: string;
}
/** What the server has for a topic on one connection. Each method calls the hub, and records the effect if the call succeeds. */
export declare class ConfirmedTopic {
    #private;
    feed: Feed | undefined;
    membership: Membership | undefined;
    isListening: boolean;
    /** The server may have less than this, so everything must be removed and added again. */
    isUncertain: boolean;
    constructor(name: string);
    /** Returns the ref of the presence. */
    join(session: Session, membership: Membership, feed: Feed): Promise<string>;
    /** Returns the ref of the presence. */
    update(session: Session, metaJson: string): Promise<string>;
    /** Watching the list ends the connection's presence. Watching the count keeps it. */
    watch(session: Session, feed: Feed): Promise<void>;
    setListening(session: Session, isListening: boolean): Promise<void>;
    leave(session: Session): Promise<void>;
}
