using Etcd.Client;

namespace Etcd.Browser.Values;

/// <summary>The unsaved texts of a visitor whose editor was removed without their consent, as when an error replaces the page.</summary>
internal sealed class InterruptedEdits : Dictionary<EtcdKey, (EtcdKeyValue Item, ValueFormat Format, string Text)>;
