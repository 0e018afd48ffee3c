using Etcd.Client;
using Etcd.Configuration;

namespace Etcd.Browser.Settings;

/// <summary>The revert of a change in the history.</summary>
public sealed class RevertDraft(string folder, long revision) : Draft(folder)
{
    private bool _hasChangedAgain;

    public override string Subject => "";

    public override async Task<EtcdSettingsPlan> PlanAsync(IEtcdClient client, CancellationToken cancellationToken)
    {
        try
        {
            return await new EtcdSettingsStore(client, Folder).PlanRevertAsync(revision, _hasChangedAgain, cancellationToken);
        }
        catch (EtcdSettingsConflictException) when (!_hasChangedAgain)
        {
            _hasChangedAgain = true;
            return await PlanAsync(client, cancellationToken);
        }
    }

    public override bool Overwrites(EtcdSettingsPlan plan) => _hasChangedAgain;
}
