using System.Text.Json;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Serialization;
using OrleansKv.Grains;

namespace OrleansKv.Cluster.Tests.Silos;

/// <summary>What travels over Orleans arrives as it does over HTTP.</summary>
public sealed class MessageTests
{
    private static readonly Serializer Serializer = new ServiceCollection()
        .AddSerializer(builder => builder.AddAssembly(typeof(KeyWrite).Assembly))
        .BuildServiceProvider().GetRequiredService<Serializer>();

    /// <summary>A member that is added to the status, at any depth, is part of this test without a change.</summary>
    [Fact]
    public void A_status_arrives_with_every_member()
    {
        var status = (ClusterStatus)Sample(typeof(ClusterStatus));
        var whole = JsonSerializer.Serialize(status, JsonSerializerOptions.Web);
        Assert.DoesNotContain("null", whole, StringComparison.Ordinal);
        Assert.Equal(whole, JsonSerializer.Serialize(status, StatusJson.Default.ClusterStatus));
        Assert.Equal(whole, JsonSerializer.Serialize(Sent(status), JsonSerializerOptions.Web));
    }

    [Fact]
    public void Every_result_arrives_as_it_was_sent_under_the_kind_of_its_name() => Assert.All(
        typeof(WriteResult).GetNestedTypes().Select(type => (WriteResult)Sample(type))
            .Append(new WriteResult.Unknown("x")).Append(new WriteResult.ConditionFailed(null)),
        result =>
        {
            var sent = Sent(KeyWrite.From(result));
            Assert.Equal((result.GetType().Name, result), ($"{sent.Kind}", sent.ToResult()));
        });

    private static T Sent<T>(T message) => Serializer.Deserialize<T>(Serializer.SerializeToArray(message))!;

    /// <summary>An object in which no public member has its default.</summary>
    private static object Sample(Type type)
    {
        type = Nullable.GetUnderlyingType(type) ?? type;
        if (type == typeof(Value)) return Value.FromText("value");
        if (type == typeof(DateTimeOffset)) return DateTimeOffset.UnixEpoch;
        if (type.IsPrimitive || type == typeof(string)) return Convert.ChangeType(7, type, null);
        if (type == typeof(IReadOnlyDictionary<string, long>)) return new Dictionary<string, long> { ["7"] = 7 };
        if (type.IsInterface)
        {
            var list = Array.CreateInstance(type.GenericTypeArguments[0], 1);
            list.SetValue(Sample(type.GenericTypeArguments[0]), 0);
            return list;
        }
        var constructor = type.GetConstructors().Single();
        var sample = constructor.Invoke([.. constructor.GetParameters().Select(p => Sample(p.ParameterType))]);
        foreach (var property in type.GetProperties().Where(property => property.CanWrite))
            property.SetValue(sample, Sample(property.PropertyType));
        return sample;
    }
}
