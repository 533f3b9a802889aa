import { TopicElement } from "./topic-element.js";
/**
 * `<presence-cursors>` shows the pointers of a topic's other users over its content. With `join`, it shares this user's.
 * @tag presence-cursors
 * @slot - The content that users point at.
 */
export declare class PresenceCursorsElement extends TopicElement {
    #private;
    constructor();
    /** Whether cursors point at the same character, field or element for every user, instead of at the same fraction of this element. */
    get anchored(): boolean;
    set anchored(value: boolean);
}
