namespace Samples;

internal static class ShopSettingsExtensions
{
    /// <summary>Adds live settings from config/common/, which config/{environment}/ and config/{service}/ override.</summary>
    public static void AddShopSettings(this IHostApplicationBuilder builder)
    {
        builder.AddEtcdConfiguration(
            "etcd",
            settings =>
            {
                settings.UseLayers = true;
                settings.ReportStatus = true;
            },
            source => source.InstanceName = builder.Configuration["InstanceName"]);

        // A revision that breaks these rules is rejected: the service keeps its last good settings and reports why.
        builder.Services.AddOptions<ShopSettings>().BindConfiguration("Shop").ValidateDataAnnotations();
    }
}
