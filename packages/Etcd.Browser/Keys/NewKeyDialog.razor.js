// The name begins with the folder, and the person types the rest.
export function goOn(input) {
    // This runs a round trip after the dialog opened. If they have selected the name by then, they are about to replace it.
    if (input.selectionStart !== input.selectionEnd)
        return;
    input.focus();
    input.setSelectionRange(input.value.length, input.value.length);
}
