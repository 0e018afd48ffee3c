using Etcd.Client;
using Etcd.Configuration;
using Etcd.Configuration.Mapping;

namespace Etcd.Browser.Settings;

/// <summary>Several edits that are checked, saved and reverted as one change, through the folder that contains them all.</summary>
public sealed class BatchDraft() : Draft("")
{
    /// <summary>Raised when edits were added, removed or planned again.</summary>
    internal event Action? Changed;

    /// <summary>The edits, as they were last planned.</summary>
    public IReadOnlyList<(Draft Draft, EtcdSettingsPlan Plan)> Edits
    {
        get;
        private set
        {
            field = value;
            Changed?.Invoke();
        }
    } = [];

    public IReadOnlyList<EtcdSettingChange> Changes => [.. Edits.SelectMany(static edit => edit.Plan.Changes)];

    public override string Subject => "";

    /// <summary>Combines a planned edit with the fixes that it needs, whatever their subjects. Plan the result before using it.</summary>
    public static BatchDraft Of(Draft draft, EtcdSettingsPlan plan, IEnumerable<Draft> fixes) =>
        new() { Edits = [.. fixes.Prepend(draft).Select(edit => (edit, plan))] };

    /// <summary>The waiting edit of a key or a flag; null if there is none.</summary>
    public Draft? Find(string subject) => Edits.Select(static edit => edit.Draft).FirstOrDefault(draft => IsSame(draft.Subject, subject));

    /// <summary>Adds an edit, in place of the one that it includes.</summary>
    /// <exception cref="EtcdConfigurationException">It has no folder in common with the others, or contradicts one.</exception>
    public void Add(Draft draft, EtcdSettingsPlan plan)
    {
        if (!SharesFolder(plan))
            throw new EtcdConfigurationException("These edits have no folder in common, so they cannot be one change.");
        if (Without(draft).FirstOrDefault(edit => Overlap(edit.Draft, draft)).Draft is { } other)
            throw new EtcdConfigurationException($"Two edits of the batch would change '{other.Subject}'. Save or remove the earlier one first.");

        Edits = [.. Without(draft), (draft, plan)];
    }

    /// <summary>Removes a draft and the edit that it includes, or all for the batch itself.</summary>
    public void Remove(Draft draft) => Edits = draft == this ? [] : [.. Without(draft)];

    /// <summary>Removes a draft while it is rolled out. Unless that commits, its edits come back where they fit beside newer ones.</summary>
    public async Task SetAsideAsync(Draft draft, Task<EtcdRolloutProgress> rollout)
    {
        IReadOnlyList<(Draft Draft, EtcdSettingsPlan Plan)> before = Edits;
        Remove(draft);
        (Draft Draft, EtcdSettingsPlan Plan)[] aside = [.. before.Except(Edits)];
        await ((Task)rollout).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);
        if (!rollout.IsCompletedSuccessfully || (await rollout).Phase != EtcdRolloutPhase.Committed)
            Edits = [.. aside.Where(edit => SharesFolder(edit.Plan) && !Edits.Any(newer => Overlap(newer.Draft, edit.Draft))), .. Edits];
    }

    public override async Task<EtcdSettingsPlan> PlanAsync(IEtcdClient client, CancellationToken cancellationToken)
    {
        // Planning each edit again detects what others have changed while it waited.
        List<(Draft Draft, EtcdSettingsPlan Plan)> current = [];
        foreach ((Draft draft, _) in Edits)
            current.Add((draft, await draft.PlanAsync(client, cancellationToken)));
        (Edits, Folder) = (current, current.Select(static edit => edit.Plan.Prefix).Aggregate(Layers.CommonFolder));

        var settings = new Dictionary<string, string?>(StringComparer.OrdinalIgnoreCase);
        foreach (EtcdSettingChange change in Changes)
        {
            string name = KeyPath.ToName(change.Key[Folder.Length..]);
            if (!settings.TryAdd(name, change.NewValue) && settings[name] != change.NewValue)
                throw new EtcdConfigurationException($"Two edits of the batch change '{change.Key}'. Remove one of them.");
        }

        try
        {
            return await new EtcdSettingsStore(client, Folder).PlanEditAsync(settings, cancellationToken);
        }
        catch (EtcdAuthException e)
        {
            throw new EtcdConfigurationException($"One change of several layers needs permissions on their common folder '{Folder}'.", e);
        }
    }

    public override bool Overwrites(EtcdSettingsPlan plan) => Edits.Any(edit => edit.Draft.Overwrites(plan)) || plan.Changes.Except(Changes).Any();

    private static bool IsSame(string subject, string other) =>
        KeyPath.ToName(subject).Equals(KeyPath.ToName(other), StringComparison.OrdinalIgnoreCase);

    private static bool Overlap(Draft one, Draft other) => IsIn(one, other) || IsIn(other, one);

    private static bool IsIn(Draft part, Draft whole) => $"{part.Subject}/".StartsWith($"{whole.Subject}/", StringComparison.OrdinalIgnoreCase);

    private bool SharesFolder(EtcdSettingsPlan plan) => Edits.All(edit => Layers.CommonFolder(edit.Plan.Prefix, plan.Prefix) != "");

    // A draft that has moved to another layer leaves its predecessor in place.
    private IEnumerable<(Draft Draft, EtcdSettingsPlan Plan)> Without(Draft draft) =>
        Edits.Where(edit => edit.Draft != draft && !(edit.Draft == draft.Predecessor && IsSame(edit.Draft.Subject, draft.Subject)));
}
