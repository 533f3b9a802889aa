// Updates that keep the focus and the selected text. The standalone server's pages import this file too.

/** An element with a class and children; strings become text, never markup. */
export function element(tag, className, ...children) {
    const made = document.createElement(tag);
    made.className = className;
    made.append(...children);
    return made;
}

export function setText(where, text) {
    if (where.textContent !== text) {
        where.textContent = text;
    }
}

/** Shows a text in an element, or hides the element if there is none. */
export function show(where, text) {
    where.hidden = !text;
    setText(where, text ?? '');
}

/** Gives a row the ID by which showRows recognizes it. */
export function identified(id, row) {
    row.dataset.id = JSON.stringify(id);
    return row;
}

/** Makes the rows the children of a list. A row that is already shown is only changed where it differs. */
export function showRows(list, rows) {
    const shown = new Map([...list.children].map(row => [row.dataset.id, row]));
    const placed = rows.map(row => patch(shown.get(row.dataset.id) ?? row, row));
    const kept = new Set(placed);
    [...list.children].filter(row => !kept.has(row)).forEach(row => row.remove());
    let next = list.firstElementChild;
    for (const row of placed) {
        if (row === next) {
            next = next.nextElementSibling;
        } else {
            list.insertBefore(row, next);
        }
    }
}

/** Makes a node equal to another one, and returns the node that is in the document then. */
function patch(shown, wanted) {
    if (shown.isEqualNode(wanted)) {
        return shown;
    }

    // The content security policy forbids copying a style attribute.
    if (shown.nodeName !== wanted.nodeName || !(shown instanceof Element) || shown.style.cssText !== wanted.style.cssText) {
        shown.replaceWith(wanted);
        return wanted;
    }

    shown.getAttributeNames().filter(name => !wanted.hasAttribute(name)).forEach(name => shown.removeAttribute(name));
    [...wanted.attributes].filter(({ name }) => name !== 'style').forEach(({ name, value }) => shown.setAttribute(name, value));
    const [before, after] = [[...shown.childNodes], [...wanted.childNodes]];
    before.forEach((child, index) => (after[index] ? patch(child, after[index]) : child.remove()));
    shown.append(...after.slice(before.length));
    return shown;
}
