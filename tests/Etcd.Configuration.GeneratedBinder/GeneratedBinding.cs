using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;

namespace Etcd.Configuration.GeneratedBinder;

/// <summary>Calls to the binder that the source generator intercepts.</summary>
public static class GeneratedBinding
{
    public static OptionsBuilder<CartOptions> BindCart(IServiceCollection services) => services.AddOptions<CartOptions>().BindConfiguration("Cart");

    public static CartOptions GetCart(IConfiguration configuration) => configuration.GetSection("Cart").Get<CartOptions>()!;
}
