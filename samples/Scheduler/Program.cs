using Etcd.Client.Hosting;
using Etcd.ServiceDefaults;
using Samples;
using Scheduler;

HostApplicationBuilder builder = Host.CreateApplicationBuilder(args);
builder.AddServiceDefaults();
builder.AddEtcdClient("etcd");
builder.AddShopSettings();

// The running instances share eight partitions of the customers. If one stops, the others take over at once; if it crashes, within TimeToLive.
// [service] becomes Scheduler, so another service can copy these names.
builder.Services
    .AddEtcdPartitions("[service]/shipping", 8, partitions => partitions.Instance = builder.Configuration["InstanceName"] ?? partitions.Instance)
    .AddPartitionService<Shipping>();

// Every minute, one instance writes the report. If it stops or crashes meanwhile, another repeats the run.
builder.Services.AddEtcdSchedule<SalesReport>("[service]/sales-report", "* * * * *", configure: schedule =>
{
    schedule.Instance = builder.Configuration["InstanceName"] ?? schedule.Instance;
    schedule.Timeout = TimeSpan.FromSeconds(50);
    schedule.Interruption = EtcdInterruptionPolicy.RunAgain;
});

builder.Build().Run();
