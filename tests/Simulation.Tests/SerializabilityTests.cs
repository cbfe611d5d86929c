using OrleansKv.TestKit.Histories;

namespace OrleansKv.Simulation;

/// <summary>The checker of transactions must fail for every known anomaly, or it proves nothing.</summary>
/// <remarks>
/// A request is "invoked returned" and its reads (==), exclusions (!=) and writes (:=); ? is unknown.
/// </remarks>
public sealed class SerializabilityTests
{
    [Theory]
    [InlineData("a lost update", "1 4 x==- x:=1", "2 5 x==- x:=2")]
    [InlineData("write skew", "1 4 x==- y==- x:=1", "2 5 x==- y==- y:=2")]
    [InlineData("half a transaction", "1 9 x:=1 y:=1", "2 3 x==1 y==-")]
    [InlineData("half of an unknown one", "1 ? x:=1 y:=1", "2 3 x==1", "4 5 y==-")]
    [InlineData("a long fork", "1 9 x:=1", "1 9 y:=1", "2 8 x==1 y==-", "2 8 x==- y==1")]
    [InlineData("a stale read, which is only serializable", "1 2 x:=1", "3 4 x==-")]
    [InlineData("an effect without its earlier cause", "1 2 x:=1", "3 4 y:=1", "0 9 x==- y==1")]
    [InlineData("a value that was never written", "1 2 x==7")]
    [InlineData("a comparison that failed although it held", "1 2 x:=1", "3 4 x!=1")]
    public void It_finds(string anomaly, params string[] history) =>
        Assert.True(Serializability.Check([.. history.Select(Parse)]).Holds is false, anomaly);

    [Theory]
    [InlineData("1 4 x==- x:=1", "2 5 x==1 x:=2 y:=2", "3 9 x==1 y==-", "6 7 y==2")]
    [InlineData("1 ? x:=1 y:=1", "2 3 x==- y==-", "8 9 x==1 y==1")]
    [InlineData("1 2 x:=1", "3 ? x:=-", "4 5 x==1", "6 7 x==-")]
    [InlineData("1 ? x:=1", "2 3 x!=-")]
    public void It_accepts(params string[] history) =>
        Assert.True(Serializability.Check([.. history.Select(Parse)]).Holds);

    private static Transcribed Parse(string line)
    {
        var words = line.Split(' ');
        var request = new Transcribed(long.Parse(words[0]));
        if (words[1] != "?") request.Returned = long.Parse(words[1]);
        foreach (var word in words[2..])
            (word[1] switch { '=' => request.Reads, '!' => request.Excluded, _ => request.Writes })[word[..1]] =
                word[3..] == "-" ? null : word[3..];
        return request;
    }
}
