using System.Runtime.CompilerServices;

namespace Etcd.Server.Tests.Archive;

/// <summary>Keeps Amazon's SDK from asking the machine's cloud for credentials, in case a test gives it none.</summary>
internal static class CloudMetadataBlocker
{
    [ModuleInitializer]
    internal static void Disable() => Environment.SetEnvironmentVariable("AWS_EC2_METADATA_DISABLED", "true");
}
