<?xml version="1.0" encoding="utf-8"?>
<!-- https://learn.microsoft.com/dotnet/fundamentals/package-validation/diagnostic-ids -->
<Suppressions xmlns:xsi="http://www.w3.org/2001/XMLSchema-instance" xmlns:xsd="http://www.w3.org/2001/XMLSchema">
  <Suppression>
    <DiagnosticId>CP0001</DiagnosticId>
    <Target>T:Etcd.Client.Hosting.EtcdScheduleBase</Target>
    <Left>lib/net11.0/Etcd.Client.Hosting.dll</Left>
    <Right>lib/net11.0/Etcd.Client.Hosting.dll</Right>
    <IsBaselineSuppression>true</IsBaselineSuppression>
  </Suppression>
  <Suppression>
    <DiagnosticId>CP0002</DiagnosticId>
    <Target>M:Microsoft.Extensions.DependencyInjection.EtcdPartitionsExtensions.AddEtcdPartitions(Microsoft.Extensions.DependencyInjection.IServiceCollection,System.String,System.Collections.Generic.IEnumerable{System.String})</Target>
    <Left>lib/net11.0/Etcd.Client.Hosting.dll</Left>
    <Right>lib/net11.0/Etcd.Client.Hosting.dll</Right>
    <IsBaselineSuppression>true</IsBaselineSuppression>
  </Suppression>
  <Suppression>
    <DiagnosticId>CP0002</DiagnosticId>
    <Target>M:Microsoft.Extensions.DependencyInjection.EtcdPartitionsExtensions.AddEtcdPartitions(Microsoft.Extensions.DependencyInjection.IServiceCollection,System.String,System.Int32)</Target>
    <Left>lib/net11.0/Etcd.Client.Hosting.dll</Left>
    <Right>lib/net11.0/Etcd.Client.Hosting.dll</Right>
    <IsBaselineSuppression>true</IsBaselineSuppression>
  </Suppression>
  <Suppression>
    <DiagnosticId>CP0002</DiagnosticId>
    <Target>M:Microsoft.Extensions.DependencyInjection.EtcdScheduleExtensions.AddEtcdSchedule``1(Microsoft.Extensions.DependencyInjection.IServiceCollection,System.String,System.TimeSpan)</Target>
    <Left>lib/net11.0/Etcd.Client.Hosting.dll</Left>
    <Right>lib/net11.0/Etcd.Client.Hosting.dll</Right>
    <IsBaselineSuppression>true</IsBaselineSuppression>
  </Suppression>
</Suppressions>