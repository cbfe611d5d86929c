using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Options;
using Orleans.Messaging;

namespace OrleansKv.Client.Tests;

/// <summary>In the cases, " > " separates configuration sources, and a space separates the keys of one.</summary>
/// <remarks>docs/client.md, Configuration.</remarks>
public sealed class ConnectionSettingsTests
{
    [Theory]
    [InlineData("Kv:Nodes=a:1,,b:1,", "a:1,b:1")]
    [InlineData("Kv:Nodes:0=a:1 Kv:Nodes:1=b:1 > Kv:nodes=x:1,y:1", "x:1,y:1")]
    [InlineData("Kv:Nodes=a:1,b:1 > Kv:Nodes:0=x:1", "x:1")]
    [InlineData("Kv:Nodes:0=a:1 Kv:Nodes:1=b:1 > Kv:Nodes:0=x:1", "x:1")]
    [InlineData("Kv:Nodes:0=a:1 Kv:Nodes:1=b:1 > Kv:Nodes:1=x:1", "a:1,x:1")]
    [InlineData("Kv:Nodes:0=a:1 > Kv:ConnectionString=x:1,y:1", "x:1,y:1")]
    [InlineData("Kv:ConnectionString=a:1 > Kv:Nodes=x:1", "x:1")]
    [InlineData("Kv:ConnectionString=a:1 ConnectionStrings:kv=x:1 > Kv:ConnectionName=kv", "x:1")]
    [InlineData("Kv:ConnectionName=shop-kv ConnectionStrings:shop_kv=x:1", "x:1")]
    [InlineData("Kv:ConnectionName=shop-kv ConnectionStrings:shop-kv=a:1 > ConnectionStrings:shop_kv=x:1", "a:1")]
    [InlineData("Kv:ConnectionName=kv > Kv:Nodes=a:1 > ConnectionStrings:kv=x:1", "a:1")]
    [InlineData("Kv:ConnectionName=kv > Kv:ConnectionString=a:1 > ConnectionStrings:kv=x:1", "a:1")]
    [InlineData("Kv:ConnectionName=kv Kv:Nodes=a:1 > ConnectionStrings:kv=x:1", "x:1")]
    [InlineData("Kv:Nodes:0=a:1 > Kv:Nodes=", "a:1")]
    [InlineData("Kv:ConnectionName=missing > Kv:Nodes=x:1", "x:1")]
    [InlineData("Kv:ConnectionString=a:1 Kv:Nodes=b:1 > Kv:Nodes=", "a:1")]
    [InlineData("Kv:Nodes=a:1 Kv:Nodes:0=b:1 > Kv:Nodes=x:1", "x:1")]
    [InlineData("Kv:Nodes=a:1 Kv:ConnectionString=a:1", "a:1")]
    public void Both_clients_take_their_addresses_from_the_latest_source(string sources, string expected)
    {
        Assert.Equal(expected.Split(','), Http(Section(sources)).Nodes);
        Assert.Equal(expected.Replace(",", ", "), Gateways(sources));

        var chained = new ConfigurationBuilder().AddConfiguration(Root(sources)).Build();
        Assert.Equal(expected.Split(','), Http(chained.GetSection("Kv")).Nodes);
    }

    [Theory]
    [InlineData("Kv:Nodes=a:1 Kv:Nodes:0=b:1", "both as a string and as a list")]
    [InlineData("Kv:Nodes=a:1 Kv:ConnectionString=b:1", "'Kv:ConnectionString' and 'Kv:")]
    [InlineData("Kv:ConnectionString=a:1 Kv:ConnectionName=kv ConnectionStrings:kv=b:1", "remove one")]
    [InlineData("Kv:Nodes=a:1 > Kv:ConnectionName=kv", "set ConnectionStrings:kv")]
    [InlineData("Kv:Nodes=a:1,b:1 > Kv:ConnectionString=x:1,y:1 > Kv:Nodes:1=z:1", "has single entries")]
    [InlineData("Kv:ConnectionString:0=a:1", "must be a single value")]
    [InlineData("Kv:ConnectionString=a:1;Password=secret", "has an unknown setting")]
    public void A_conflict_or_a_mistake_is_an_error_that_quotes_no_value(string sources, string advice)
    {
        foreach (var read in new Func<object>[] { () => Http(Section(sources)), () => Gateways(sources) })
        {
            var message = Assert.Throws<InvalidOperationException>(read).Message;
            Assert.Contains(advice, message);
            Assert.DoesNotContain("secret", message);
        }
    }

    [Fact]
    public void One_connection_string_serves_both_clients_and_one_for_the_other_client_is_an_error()
    {
        const string Both = "Kv:ConnectionString=https://a:1;token=x==;gateways=a:2,b:2";
        Assert.Equal(("https://a:1", "x=="), (Http(Section(Both)).Nodes.Single(), Http(Section(Both)).Token));
        Assert.Equal("a:2, b:2", Gateways(Both));
        Assert.Throws<InvalidOperationException>(() => Gateways("Kv:ConnectionString=a:1;Token=x"));
        Assert.Throws<InvalidOperationException>(
            () => Http(Section("Kv:Nodes=a:1 > Kv:ConnectionString=Gateways=a:2")));
    }

    [Fact]
    public void Each_setting_of_a_connection_string_is_ordered_by_itself()
    {
        var options = Http(Section(
            "Kv:Token=old Kv:CaFile=kept > Kv:ConnectionString=https://a:1;Token=new;PreferOwner=true"
            + " > Kv:PreferOwner=false Kv:Eu:ConnectionName=other"));
        Assert.Equal(("new", "kept", false), (options.Token, options.CaFile, options.PreferOwner));
    }

    [Fact]
    public void Any_sequence_of_forms_ends_with_the_addresses_of_the_last()
    {
        var random = new Random(1);
        for (var i = 0; i < 200; i++)
        {
            string[][] lists = [.. Enumerable.Range(0, random.Next(1, 5)).Select(Addresses)];
            var sources = string.Join(" > ", lists.Select(Form));
            Assert.Equal(lists[^1], ConnectionSettings.Read(Section(sources), "Nodes", null).Addresses);
        }

        string[] Addresses(int source) => [.. Enumerable.Range(1, random.Next(1, 13)).Select(n => $"s{source}:{n}")];

        string Form(string[] list) => random.Next(4) switch
        {
            0 => $"Kv:Nodes={string.Join(',', list)}",
            1 => string.Join(' ', list.Select((address, index) => $"Kv:Nodes:{index}={address}")),
            2 => $"Kv:ConnectionString=Nodes={string.Join(',', list)};",
            _ => $"Kv:ConnectionName=kv ConnectionStrings:kv={string.Join(',', list)}",
        };
    }

    [Theory]
    [InlineData("Kv:Nodes:0=a:1 Kv:Nodes:1=b:1 > Kv:Nodes=", null)]
    [InlineData("Kv:Nodes=a:1,b:1 > Kv:Nodes=", null)]
    [InlineData("Kv:Nodes:0=a:1 Kv:Nodes:1=b:1 > Kv:Nodes= > Kv:Nodes:0=x:1", "x:1")]
    public void An_empty_value_undoes_a_list_of_an_embedded_store(string sources, string? expected) =>
        Assert.Equal(expected, Setting.ReadList(Section(sources).GetSection("Nodes"), isPositional: true)?.Value);

    [Theory]
    [InlineData("Kv:Nodes=a:1,b:1,c:1 > Kv:Nodes:0=x:1", "x:1,b:1,c:1")]
    [InlineData("Kv:Nodes=a:1,b:1,c:1 > Kv:Nodes:1=x:1", "a:1,x:1,c:1")]
    [InlineData("Kv:Nodes=a:1 > Kv:Nodes:0=x:1 Kv:Nodes:1=y:1", "x:1,y:1")]
    [InlineData("Kv:Nodes:0=a:1 Kv:Nodes:1=b:1 > Kv:Nodes=x:1", "x:1")]
    public void Only_a_string_shortens_a_list_of_an_embedded_store(string sources, string expected) =>
        Assert.Equal(expected, Setting.ReadList(Section(sources).GetSection("Nodes"), isPositional: true)?.Value);

    [Theory]
    [InlineData("Nodes=a:1", true, null), InlineData("Nodes=a:1", false, null)]
    [InlineData("Nodes:0=a:1", true, "a:1"), InlineData("Nodes:0=a:1", false, "a:1")]
    public void A_null_undoes_a_string_but_not_an_array(string earlier, bool isPositional, string? expected)
    {
        var root = new ConfigurationBuilder().AddCommandLine([earlier])
            .AddJsonStream(new MemoryStream("""{"Nodes":null}"""u8.ToArray())).Build();
        Assert.Equal(expected, Setting.ReadList(root.GetSection("Nodes"), isPositional)?.Value);
    }

    [Fact]
    public void A_connection_string_in_code_is_never_mixed_with_the_nodes_of_a_section()
    {
        var section = Section("Kv:Nodes=a:1");
        Assert.Equal(["x:1"], Options(services => services.AddOrleansKvHttp(section).AddOrleansKvHttp("x:1")).Nodes);
        Assert.Equal(["a:1"], Options(services => services.AddOrleansKvHttp("x:1").AddOrleansKvHttp(section)).Nodes);
    }

    [Fact]
    public void Nodes_in_code_are_not_added_to_those_of_a_named_connection_string()
    {
        var builder = Host.CreateEmptyApplicationBuilder(null);
        builder.Configuration.AddConfiguration(Root("ConnectionStrings:kv=x:1"));
        builder.AddOrleansKvClient("kv", options => options.Nodes.Add("a:1"));
        using var services = builder.Services.BuildServiceProvider();
        var options = services.GetRequiredService<IOptions<OrleansKvHttpOptions>>();
        var refused = Assert.Throws<InvalidOperationException>(() => options.Value);
        Assert.Contains("only if Nodes is empty", refused.Message);
    }

    [Theory]
    [InlineData(""), InlineData("a"), InlineData("a:1;LearnNodes=maybe"), InlineData("a:1;Token=x")]
    public void The_constructor_rejects_a_wrong_connection_string(string text) => Assert.Equal(
        "connectionString", Assert.Throws<ArgumentException>(() => new HttpKeyValueClient(text)).ParamName);

    private static IConfigurationRoot Root(string sources)
    {
        var builder = new ConfigurationBuilder();
        foreach (var source in sources.Split(" > ")) builder.AddCommandLine(source.Split(' '));
        return builder.Build();
    }

    private static IConfigurationSection Section(string sources) => Root(sources).GetSection("Kv");

    private static OrleansKvHttpOptions Http(IConfiguration section) =>
        Options(services => services.AddOrleansKvHttp(section));

    private static OrleansKvHttpOptions Options(Func<IServiceCollection, IServiceCollection> add)
    {
        using var services = add(new ServiceCollection()).BuildServiceProvider();
        return services.GetRequiredService<IOptions<OrleansKvHttpOptions>>().Value;
    }

    private static string Gateways(string sources)
    {
        var section = Section(sources.Replace("Kv:Nodes", "Kv:Gateways", StringComparison.OrdinalIgnoreCase));
        using var services = new ServiceCollection().AddOrleansKvGrainClient(section).BuildServiceProvider();
        return $"{services.GetRequiredService<IGatewayListProvider>()}";
    }
}
