namespace Etcd.Configuration.Tracking;

/// <summary>One named instance of an options type.</summary>
internal sealed record OptionsName(Type Type, string Name);

internal enum ReaderKind
{
    /// <summary>Code outside options, until the host has started.</summary>
    Startup,

    /// <summary>Code outside options, after that.</summary>
    Direct,

    /// <summary><c>IOptions</c>, which keeps its instance.</summary>
    Options,

    /// <summary><c>IOptionsMonitor</c>, which keeps its instance until a change token fires.</summary>
    Monitor,

    /// <summary><c>IOptionsSnapshot</c>.</summary>
    Snapshot,

    /// <summary>Any other caller of an options factory.</summary>
    Factory,

    /// <summary>Options that are built only to be validated.</summary>
    Validation,

    /// <summary>A provider that inspects the other sources.</summary>
    Provider,
}

/// <summary>A reader of settings. Code outside options cannot be told apart, so it has one reader before the start and one after it.</summary>
internal sealed record SettingReader(ReaderKind Kind, OptionsName? Options = null)
{
    public static SettingReader Startup { get; } = new(ReaderKind.Startup);

    public static SettingReader Direct { get; } = new(ReaderKind.Direct);

    public static SettingReader Provider { get; } = new(ReaderKind.Provider);

    /// <summary>The options as the application injects them, for reports.</summary>
    public string OptionsText => Kind switch
    {
        ReaderKind.Options => $"IOptions<{Options!.Type.Name}>",
        ReaderKind.Monitor => $"IOptionsMonitor<{Options!.Type.Name}>",
        ReaderKind.Snapshot => $"IOptionsSnapshot<{Options!.Type.Name}>",
        _ => Options!.Type.Name,
    };
}
