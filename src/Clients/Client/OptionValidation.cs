using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Options;

namespace OrleansKv.Client;

/// <summary>Validates options at the start of a host, and in constructors that are used without a host.</summary>
internal static class OptionValidation
{
    /// <summary>
    /// Registers a validator for an options type, unless it is registered. It also covers named options.
    /// </summary>
    public static void AddValidator<TOptions, TValidator>(this IServiceCollection services)
        where TOptions : class
        where TValidator : class, IValidateOptions<TOptions>, new() =>
        services.TryAddEnumerable(
            ServiceDescriptor.Singleton<IValidateOptions<TOptions>, TValidator>(_ => new()));

    /// <exception cref="ArgumentException">The options are not valid; the message says why.</exception>
    public static void ThrowUnlessValid<TOptions>(
        this IValidateOptions<TOptions> validator, TOptions options, string paramName)
        where TOptions : class
    {
        var result = validator.Validate(null, options);
        if (result.Failed) throw new ArgumentException(result.Failures.First(), paramName);
    }
}

/// <summary>
/// Checks configuration sections for unknown option names. This runs before binding, because the binder's own error
/// gives neither the path of the unknown name nor the valid names.
/// </summary>
internal static class OptionNames
{
    public static readonly string[] OfRetries =
    [
        nameof(RetryPolicy.Deadline), nameof(RetryPolicy.AttemptTimeout), nameof(RetryPolicy.RefusedPatience),
        nameof(RetryPolicy.LostAnswerRetries), nameof(RetryPolicy.FirstPause), nameof(RetryPolicy.LongestPause),
    ];

    /// <param name="isOther">Selects child sections to skip because they configure something else; may be null.</param>
    /// <exception cref="InvalidOperationException">A name is unknown.</exception>
    public static void Check(
        IConfiguration section, string[] known, Func<IConfigurationSection, bool>? isOther = null)
    {
        var unknown = section.GetChildren()
            .Where(child => !known.Contains(child.Key, StringComparer.OrdinalIgnoreCase))
            .Where(child => isOther?.Invoke(child) != true)
            .Select(child => $"'{child.Path}'")
            .ToList();
        if (unknown.Count == 0) return;
        throw new InvalidOperationException(
            $"Unknown in the configuration: {string.Join(", ", unknown)}. The options here are "
            + $"{string.Join(", ", known)}; move anything else out of this section.");
    }
}
