using Etcd.ServiceDefaults;
using Samples;
using Scheduler;

HostApplicationBuilder builder = Host.CreateApplicationBuilder(args);
builder.AddServiceDefaults();
builder.AddEtcdClient("etcd");
builder.AddShopSettings();

// The running instances share eight partitions of the customers. If one stops, the others take over at once; if it crashes, within TimeToLive.
builder.Services
    .AddEtcdPartitions("shipping", 8, partitions => partitions.Instance = builder.Configuration["InstanceName"] ?? partitions.Instance)
    .AddPartitionService<Shipping>();

builder.Build().Run();
