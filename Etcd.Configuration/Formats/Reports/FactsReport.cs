namespace Etcd.Configuration.Formats;

/// <summary>The facts in a provider's status report. To stay small, it omits the keys that the process started with and has read.</summary>
/// <param name="Keys">The facts about each other key.</param>
/// <param name="CompleteAfter">Stored keys with a mod revision up to this one may be missing from the list.</param>
/// <param name="OmitsDeletions">Whether deleted keys may be missing from the list.</param>
internal sealed record FactsReport(IReadOnlyDictionary<string, EtcdSettingFact[]> Keys, long CompleteAfter = 0, bool OmitsDeletions = false)
{
    /// <param name="key">A key that the provider selects.</param>
    /// <param name="modRevision">0 if it is deleted.</param>
    public KeyFacts Of(string key, long modRevision)
    {
        if (Keys.TryGetValue(key, out EtcdSettingFact[]? facts))
            return new([.. facts?.OfType<EtcdSettingFact>() ?? []]);
        bool mayBeOmitted = modRevision == 0 ? OmitsDeletions : modRevision <= CompleteAfter;
        return mayBeOmitted ? KeyFacts.Unknown("the instance's report is full") : KeyFacts.InEffect;
    }
}

/// <summary>All facts about one key in one provider.</summary>
internal sealed record KeyFacts(IReadOnlyList<EtcdSettingFact> All)
{
    public static KeyFacts InEffect { get; } = new([new(EtcdSettingFactKind.StartedWith)]);

    public bool HasNewValue => Has(EtcdSettingFactKind.Rebuilt) || Has(EtcdSettingFactKind.ReadAgain);

    public EtcdSettingEffect Effect => (HasNewValue, Has(EtcdSettingFactKind.OldValue), Has(EtcdSettingFactKind.NotReadAgain)) switch
    {
        (true, true, _) or (true, _, true) or (_, true, true) => EtcdSettingEffect.Mixed,
        (_, true, _) => EtcdSettingEffect.NeedsRestart,
        (true, _, _) => All.All(IsUpToDate) ? EtcdSettingEffect.Reloaded : EtcdSettingEffect.Mixed,
        _ when Has(EtcdSettingFactKind.NotRead) => EtcdSettingEffect.NotRead,
        _ when Has(EtcdSettingFactKind.NotReadAgain) || Has(EtcdSettingFactKind.Unknown) || All.Count == 0 => EtcdSettingEffect.Unknown,
        _ => Has(EtcdSettingFactKind.Overridden) ? EtcdSettingEffect.Overridden : EtcdSettingEffect.InEffect,
    };

    public static KeyFacts Unknown(string why) => new([new(EtcdSettingFactKind.Unknown, why)]);

    /// <summary>Orders effects by how much attention they need.</summary>
    public static int Severity(EtcdSettingEffect effect) => effect switch
    {
        EtcdSettingEffect.InEffect => 0,
        EtcdSettingEffect.Reloaded => 1,
        EtcdSettingEffect.Overridden => 2,
        EtcdSettingEffect.Unknown => 3,
        EtcdSettingEffect.Mixed => 4,
        EtcdSettingEffect.NotRead => 5,
        _ => 6,
    };

    /// <summary>Ranks effects for combining the providers of one process. One that has the value never outweighs one that may not.</summary>
    public static int Precedence(EtcdSettingEffect effect) => effect switch
    {
        EtcdSettingEffect.Overridden => -2,
        EtcdSettingEffect.NotRead => -1,
        _ => Severity(effect),
    };

    private static bool IsUpToDate(EtcdSettingFact fact) =>
        fact.Kind is EtcdSettingFactKind.Rebuilt or EtcdSettingFactKind.ReadAgain or EtcdSettingFactKind.StartedWith;

    public bool Has(EtcdSettingFactKind kind) => All.Any(fact => fact.Kind == kind);

    public bool Equals(KeyFacts? other) => other is not null && All.SequenceEqual(other.All);

    public override int GetHashCode() => All.Count;
}
