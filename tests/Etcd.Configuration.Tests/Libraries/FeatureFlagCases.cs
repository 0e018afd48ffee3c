using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.Configuration;
using Microsoft.FeatureManagement;
using static Etcd.Configuration.Tests.Libraries.Change;

namespace Etcd.Configuration.Tests.Libraries;

internal static class FeatureFlagCases
{
    private const string Filter = "FeatureManagement:Beta:EnabledFor:0";
    private const string Flag = "feature_management:feature_flags:0";

    public static LibraryCase[] All =>
    [
        new("FeatureManagement: a filter")
        {
            Settings = [$"{Filter}:Name=Percentage", $"{Filter}:Parameters:Value=0"],
            Configure = static b => b.Services.AddFeatureManagement(),
            Map = MapBeta,
            Observe = static visit => visit.GetAsync("/beta"),
            Changes = [Live($"{Filter}:Parameters:Value=100"), Refused($"{Filter}:Parameters:Value=half"), Misspelt($"{Filter}:Name=Percentag")],
        },
        new("FeatureManagement: the Microsoft schema, scoped")
        {
            Settings = [$"{Flag}:id=Beta", $"{Flag}:enabled=false"],
            Configure = static b => b.Services.AddScopedFeatureManagement(),
            Map = MapBeta,
            Observe = static visit => visit.GetAsync("/beta"),
            Changes = [Live($"{Flag}:enabled=true"), Refused($"{Flag}:enabled=maybe"), Misspelt($"{Flag}:enabeld=true")],
        },
        new("FeatureManagement: a flag that startup code reads too")
        {
            Settings = ["FeatureManagement:Beta=false"],
            Configure = static b => b.Services.AddFeatureManagement(),
            Map = static app =>
            {
                MapBeta(app);
                string checkout = app.Configuration.GetValue<bool>("FeatureManagement:Beta") ? "new" : "old";
                app.MapGet("/checkout", () => checkout);
            },
            Observe = static visit => visit.GetAsync("/beta", "/checkout"),
            Changes = [Good("FeatureManagement:Beta=true"), Refused("FeatureManagement:Beta=maybe"), Misspelt("FeatureManagement:Bta=true")],
        },
    ];

    private static void MapBeta(WebApplication app) => app.MapGet("/beta", static (IFeatureManager flags) => flags.IsEnabledAsync("Beta"));
}
