import type { ComponentProps, ReactNode } from "react";
import type { Status } from "./model";

const TIME_FORMAT = new Intl.DateTimeFormat([], { month: "short", day: "numeric", hour: "numeric", minute: "2-digit" });

const ICON_PATHS = {
  close: "M6 6l12 12M18 6L6 18",
  members: "M9 4a4 4 0 1 0 0 8 4 4 0 0 0 0-8M2 21c0-7 14-7 14 0M17 4.5c3 1.5 3 5.5 0 7M19 16c2 1 3 2.5 3 5",
  menu: "M4 6h16M4 12h16M4 18h16",
  send: "M12 19V5M6 11l6-6 6 6",
  signOut: "M10 4H5v16h5M10 12h10M16 8l4 4-4 4",
};

export function IconButton({ icon, label, ...props }: { icon: keyof typeof ICON_PATHS; label: string } & ComponentProps<"button">) {
  return (
    <button className="icon-button" aria-label={label} title={label} {...props}>
      <svg viewBox="0 0 24 24" aria-hidden><path d={ICON_PATHS[icon]} /></svg>
    </button>
  );
}

export function Avatar({ name, status }: { name: string; status?: Status }) {
  const initials = name.split(/\s+/).map(([letter]) => letter);
  const hue = name.split("").reduce((hash, letter) => (hash * 31 + letter.charCodeAt(0)) % 359, 0);
  return (
    <span className="avatar" data-status={status} style={{ background: `oklch(0.87 0.08 ${hue})` }} aria-hidden>
      {initials[0]}{initials.length > 1 && initials.at(-1)}
    </span>
  );
}

export function PersonRow({ name, status, detail, onClick }: { name: string; status?: Status; detail?: ReactNode; onClick?: () => void }) {
  const Row = onClick ? "button" : "div";
  return (
    <Row className="person" onClick={onClick}>
      <Avatar name={name} status={status} />
      <span className="lines">
        <bdi className="name truncate">{name}</bdi>
        <small className="truncate">{detail}</small>
      </span>
    </Row>
  );
}

export function Time({ value }: { value: Date }) {
  return <time dateTime={value.toISOString()}>{TIME_FORMAT.format(value)}</time>;
}

export function ErrorText({ error }: { error?: Error }) {
  return error && <p className="error" role="alert">{error.message}</p>;
}
