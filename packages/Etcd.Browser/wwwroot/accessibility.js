// A control that is removed or disabled takes the focus with it, as Save does, and a keyboard user would start again at the top of the page.
// So the focus returns to the latest control that still accepts it.
const remembered = 20;

let recent = [];

const isLost = () => document.activeElement === document.body;

function restore() {
    const last = recent[0];
    if (!last || (last.isConnected && !last.disabled) || !isLost()) {
        return;
    }

    // While a dialog is open, the page behind it accepts no focus.
    const inDialog = document.querySelectorAll("fluent-dialog :is(input, textarea, select, fluent-button)");
    for (const control of [...recent, ...inDialog, document.querySelector("main")]) {
        control?.focus({ preventScroll: true });
        if (!isLost()) {
            return;
        }
    }
}

// The component library gives a dialog no accessible name, and has no option for one.
function nameDialogs() {
    for (const dialog of document.querySelectorAll("fluent-dialog:not([aria-label])")) {
        const title = dialog.querySelector("[slot=title]")?.textContent.trim();
        if (title) {
            dialog.setAttribute("aria-label", title);
        }
    }
}

addEventListener("focusin", e => recent = [e.target, ...recent.filter(other => other !== e.target)].slice(0, remembered));
new MutationObserver(() => {
    nameDialogs();
    restore();
}).observe(document.body, { childList: true, subtree: true, attributeFilter: ["disabled"] });
