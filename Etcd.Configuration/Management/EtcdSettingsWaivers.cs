namespace Etcd.Configuration;

/// <summary>The safeguards that one change may go without; see <see cref="EtcdSettingsPlan.Waive"/>.</summary>
[Flags]
public enum EtcdSettingsWaivers
{
    /// <summary>All safeguards apply.</summary>
    None = 0,

    /// <summary>The change is stored without asking the instances, even if they would reject it or could not open a sealed value.</summary>
    Check = 1,

    /// <summary>An import may overwrite manual edits.</summary>
    ManualEdits = 2,

    /// <summary>A plaintext value may replace or override a sealed one.</summary>
    Plaintext = 4,
}
