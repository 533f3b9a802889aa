import { configure } from "presence-tracker-client/elements";

configure({ strings: { typing: (names, count) => `${names}: ${count.toFixed()}` } });
document.querySelector("presence-avatars")?.addEventListener("presence-change", ({ detail }) => detail.users[0]?.name.length);

export const valid = <presence-avatars key="a" className="b" topic="room" join max={3} meta={{ name: "Ann" }} ref={e => void e?.count} />;

// @ts-expect-error The topic is missing.
export const invalid = <presence-cursors join />;
