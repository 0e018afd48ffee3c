using Etcd.Client;

namespace Etcd.Browser.Values;

/// <summary>A text that was typed over an item.</summary>
internal sealed record InterruptedEdit(EtcdKeyValue Item, ValueFormat Format, string Text);

/// <summary>The unsaved texts of a visitor whose editor was removed without their consent, as when an error replaces the page.</summary>
internal sealed class InterruptedEdits
{
    private readonly Dictionary<EtcdKey, InterruptedEdit> _edits = [];

    public event Action? Changed;

    public IReadOnlyCollection<EtcdKey> Keys => _edits.Keys;

    public void Add(InterruptedEdit edit)
    {
        _edits[edit.Item.Key] = edit;
        Changed?.Invoke();
    }

    /// <summary>Removes and returns the edit of a key; null if there is none.</summary>
    public InterruptedEdit? Take(EtcdKey key)
    {
        if (_edits.Remove(key, out InterruptedEdit? edit))
            Changed?.Invoke();
        return edit;
    }
}
