using Etcd.Client;
using Etcd.ServiceDefaults;
using Orders;
using Samples;

WebApplicationBuilder builder = WebApplication.CreateBuilder(args);
builder.AddServiceDefaults();
builder.AddEtcdClient("etcd");
builder.AddShopSettings();
builder.Services.AddOptions<PaymentSettings>().BindConfiguration("Payment").ValidateDataAnnotations();
builder.Services.AddSingleton<OrderBook>();

// This setting is read only here, so a change of it is rolled out by restart.
builder.Services.AddSingleton(new PaymentProvider(new Uri(builder.Configuration["Payment:Url"]!)));

// While this instance runs, the shop finds it as http://orders.
builder.Services.AddEtcdServiceRegistration("orders");

WebApplication app = builder.Build();
app.MapDefaultEndpoints();

// The caller chooses the id, so a retry after a failure returns the same order.
app.MapPut("/orders/{customer}/{id}", async Task<IResult> (string customer, string id, OrderBook orders, CancellationToken aborted) =>
{
    try
    {
        Receipt? receipt = await orders.PlaceAsync(customer, id, aborted);
        return receipt is null ? Results.StatusCode(StatusCodes.Status503ServiceUnavailable) : Results.Ok(receipt);
    }
    catch (PaymentRefusedException e)
    {
        return Results.Problem(e.Message, statusCode: StatusCodes.Status502BadGateway);
    }
    catch (EtcdException e) when (e.IsTransient || e.OutcomeUnknown)
    {
        return Results.Problem(e.Message, statusCode: StatusCodes.Status503ServiceUnavailable);
    }
});

app.Run();
