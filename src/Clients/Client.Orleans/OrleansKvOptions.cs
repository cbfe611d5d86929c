using System.Text.Json;
using Microsoft.Extensions.Options;

namespace OrleansKv.Client;

/// <summary>The retry and JSON options of the client over Orleans.</summary>
public sealed class OrleansKvOptions
{
    /// <summary>How long one attempt and one operation may take, and what is retried.</summary>
    [ValidateObjectMembers(typeof(RetryPolicyValidator))]
    public RetryPolicy Retry { get; set; } = new();

    /// <summary>
    /// The options for typed calls without a JsonTypeInfo. Default: the web defaults, as over HTTP; converters can be
    /// added.
    /// </summary>
    public JsonSerializerOptions Json { get; set; } = new(JsonSerializerOptions.Web);
}

/// <summary>Checks the options; its code is generated from the attributes.</summary>
[OptionsValidator]
internal sealed partial class OrleansKvOptionsValidator : IValidateOptions<OrleansKvOptions>;
