using System.Net;
using System.Reflection;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Orleans.EventSourcing;
using Orleans.Streams;
using OrleansKv.Providers.States;

namespace OrleansKv.Providers.Tests.Providers;

/// <summary>The check of the names by which the storage recognizes journals and subscriptions.</summary>
public sealed class OrleansStatesTests
{
    private static readonly Assembly[] Packages = [typeof(JournaledGrain<>).Assembly, typeof(IStreamProvider).Assembly];

    [Fact]
    public void A_silo_with_a_storage_checks_the_names_and_this_version_of_Orleans_passes()
    {
        var builder = Host.CreateEmptyApplicationBuilder(new());
        builder.UseOrleans(silo => silo.AddOrleansKvGrainStorageAsDefault(o => o.Nodes.Add($"{IPAddress.Loopback}:1")));
        Assert.Contains(
            builder.Services,
            each => each.ServiceType == typeof(IConfigurationValidator)
                && each.ImplementationType == typeof(OrleansStates));

        var found = new List<Type>();
        OrleansStates.Check(Packages, (assembly, name) =>
        {
            found.Add(assembly.GetType(name)!);
            return found[^1];
        });
        Assert.Equal((2, 1), (found.Count(OrleansStates.IsJournal), found.Count(OrleansStates.IsPubSub)));
    }

    [Theory]
    [InlineData("PubSubGrainState", null), InlineData("LogStateWithMetaData", null)]
    [InlineData("GrainStateWithMetaData", typeof(List<>)), InlineData("LogStateWithMetaData", typeof(Forgetful<>))]
    public void A_type_that_is_renamed_or_changed_fails_the_start(string type, Type? changed)
    {
        var error = Assert.Throws<OrleansConfigurationException>(() => OrleansStates.Check(
            Packages, (assembly, name) => name.Contains($".{type}") ? changed : assembly.GetType(name)));
        Assert.Matches($"{type}.* is missing or has changed. Upgrade", error.Message);
    }

    [Fact]
    public void An_application_needs_neither_package() =>
        OrleansStates.Check([typeof(Grain).Assembly], (_, name) => throw new InvalidOperationException(name));

    /// <summary>A journal with the right members, which drops the names that it does not know.</summary>
    private sealed class Forgetful<T>
    {
        public string WriteVector { get; set; } = "";

        public bool GetBit(string cluster) => WriteVector.Split(',').Contains(cluster);

        public bool FlipBit(string cluster)
        {
            WriteVector = GetBit(cluster) ? "" : $",{cluster}";
            return GetBit(cluster);
        }
    }
}
