import type { Session } from "./session.js";
import type { Feed } from "./topic-request.js";
/** This client's presence in a topic. */
export interface Membership {
    /** Distinguishes a join from the one before the last leave. */
    generation: number;
    key: string | null;
    metaJson: string;
}
/** A connection that has joined without a list has the feed `none`. */
export type ServerFeed = Feed | "none";
/** What the server has for a topic on one connection. Each method calls the hub, and records the effect if the call succeeds. */
export declare class ConfirmedTopic {
    #private;
    feed: ServerFeed | undefined;
    membership: Membership | undefined;
    isListening: boolean;
    /** False once the hub has turned out not to offer `TrackPresence`, as before 0.4. */
    canTrack: boolean;
    /** The server may have less than this, so everything must be removed and added again. */
    isUncertain: boolean;
    /** The server has rejected an update after its reply, so it may have another meta than `membership`. */
    isMetaUncertain: boolean;
    constructor(name: string);
    /** Returns the ref of the presence. */
    join(session: Session, membership: Membership, feed: ServerFeed): Promise<string>;
    /** Changes what the server sends. A member stays listed, unless it goes from the count to the list on a hub without `TrackPresence`. */
    setFeed(session: Session, feed: ServerFeed): Promise<void>;
    /** Returns the ref of the presence. */
    update(session: Session, metaJson: string): Promise<string>;
    /** Watching the list ends the connection's presence. Watching the count keeps it. */
    watch(session: Session, feed: Feed): Promise<void>;
    setListening(session: Session, isListening: boolean): Promise<void>;
    leave(session: Session): Promise<void>;
}
