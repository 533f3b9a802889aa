import type { TopicMessage } from "./types.js";
/**
 * Recognizes a repeat by its content, where an ID is missing. Nodes before 0.5 give none to the messages that they publish or pass on.
 * Only a new connection can repeat a message, so contents are compared only for a short time after the connection has changed.
 */
export declare class RecentContents {
    #private;
    /** @param since The value of `performance.now()` when the new connection opened. */
    expectRepeats(since: number): void;
    /** Returns false if an earlier connection may have delivered the message. Each earlier message rules out one at most. */
    tryAdd(topic: string, { id, name, sender, payload }: TopicMessage): boolean;
}
