import { TopicElement } from "./topic-element.js";
/**
 * `<presence-typing>` shows which other users of a topic are typing, and reports the typing in one input.
 * @tag presence-typing
 */
export declare class PresenceTypingElement extends TopicElement {
    #private;
    constructor();
    /** The ID of the input, text area or editor in which the page's user types, or of an element around it. */
    get for(): string | null;
    set for(value: string | null | undefined);
}
