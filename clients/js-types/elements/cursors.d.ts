import { TopicElement } from "./topic-element.js";
/**
 * `<presence-cursors>` shows the pointers of a topic's other users over its content. With `join`, it shares this user's.
 * @tag presence-cursors
 * @slot - The content that users point at.
 */
export declare class PresenceCursorsElement extends TopicElement {
    #private;
    constructor();
}
