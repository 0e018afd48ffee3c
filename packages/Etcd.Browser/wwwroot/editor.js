// Blazor sends an editor's whole text with every event, so the events of a long text are throttled. The first input passes at once,
// because it tells the server that there is an edit to protect. The last one is delivered before anything can save the text.
const longText = 32 * 1024;
const pauseMs = 500;

let pause = 0;
let unsent = null;

const isLongEditor = element => element.matches("textarea.editor") && element.value.length > longText;

function flush() {
    const editor = unsent;
    endPause();
    editor?.dispatchEvent(new Event("input", { bubbles: true }));
}

function endPause() {
    clearTimeout(pause);
    pause = 0;
    unsent = null;
}

function finishEdit() {
    flush();
    endPause();
}

// These capture on the window, so they run before Blazor's listeners.
addEventListener("input", e => {
    if (!isLongEditor(e.target)) {
        return;
    }

    if (pause) {
        e.stopPropagation();
        unsent = e.target;
    } else {
        pause = setTimeout(flush, pauseMs);
    }
}, true);
addEventListener("focusout", finishEdit, true);
addEventListener("pointerdown", finishEdit, true);
addEventListener("keydown", e => {
    if (e.key === "Enter" && (e.ctrlKey || e.metaKey)) {
        finishEdit();
    } else if (isLongEditor(e.target)) {
        e.stopPropagation();
    }
}, true);

// A dialog's input exists nowhere else, so discarding it takes a confirmation.
const editedDialog = () => document.querySelector("fluent-dialog[data-edited]");

addEventListener("input", e => e.target.closest("fluent-dialog")?.toggleAttribute("data-edited", true), true);
addEventListener("beforeunload", e => editedDialog() && e.preventDefault());
addEventListener("keydown", e => {
    if (e.key === "Escape" && !e.isComposing && editedDialog() && !confirm("Discard what you have typed?")) {
        e.preventDefault();
        e.stopPropagation();
    }
}, true);

// The second click of a double click would hit what the first has put in its place, such as Overwrite. Only stepping through time repeats.
addEventListener("click", e => {
    if (e.detail > 1 && e.target.closest(":is(button, fluent-button):not(.times *, .tree *)")) {
        e.stopPropagation();
    }
}, true);

// Without a connection, the server would miss what is typed. After its restart, only a reload helps, which asks first if there is an edit.
const connectionNotice = document.getElementById("components-reconnect-modal");

addEventListener("beforeinput", e => connectionNotice.checkVisibility() && e.preventDefault(), true);
connectionNotice.addEventListener("components-reconnect-state-changed", e => e.detail.state === "rejected" && location.reload());
