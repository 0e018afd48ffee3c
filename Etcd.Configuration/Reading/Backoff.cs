namespace Etcd.Configuration.Reading;

/// <summary>The delay between the provider's retries: one second, doubling up to 30 seconds.</summary>
internal static class Backoff
{
    public static TimeSpan After(int failures) => TimeSpan.FromSeconds(Math.Min(Math.Pow(2, failures - 1), 30));
}
