// SPDX-License-Identifier: Apache-2.0
// Each file of Assets stands here once; a test compares the two.
#pragma clang diagnostic ignored "-Wc23-extensions"
#include "PageFiles.h"

static const unsigned char file_action_js[] = {
#embed "Assets/action.js"
};
static const unsigned char file_admission_js[] = {
#embed "Assets/admission.js"
};
static const unsigned char file_alerts_js[] = {
#embed "Assets/alerts.js"
};
static const unsigned char file_api_js[] = {
#embed "Assets/api.js"
};
static const unsigned char file_app_css[] = {
#embed "Assets/app.css"
};
static const unsigned char file_app_js[] = {
#embed "Assets/app.js"
};
static const unsigned char file_appearance_js[] = {
#embed "Assets/appearance.js"
};
static const unsigned char file_apps_js[] = {
#embed "Assets/apps.js"
};
static const unsigned char file_autoscale_js[] = {
#embed "Assets/autoscale.js"
};
static const unsigned char file_backups_js[] = {
#embed "Assets/backups.js"
};
static const unsigned char file_buckets_js[] = {
#embed "Assets/buckets.js"
};
static const unsigned char file_chart_js[] = {
#embed "Assets/chart.js"
};
static const unsigned char file_checkup_js[] = {
#embed "Assets/checkup.js"
};
static const unsigned char file_cluster_js[] = {
#embed "Assets/cluster.js"
};
static const unsigned char file_clusters_js[] = {
#embed "Assets/clusters.js"
};
static const unsigned char file_command_js[] = {
#embed "Assets/command.js"
};
static const unsigned char file_compliance_js[] = {
#embed "Assets/compliance.js"
};
static const unsigned char file_databases_js[] = {
#embed "Assets/databases.js"
};
static const unsigned char file_definition_js[] = {
#embed "Assets/definition.js"
};
static const unsigned char file_deploy_js[] = {
#embed "Assets/deploy.js"
};
static const unsigned char file_discovery_js[] = {
#embed "Assets/discovery.js"
};
static const unsigned char file_dom_js[] = {
#embed "Assets/dom.js"
};
static const unsigned char file_early_js[] = {
#embed "Assets/early.js"
};
static const unsigned char file_editor_js[] = {
#embed "Assets/editor.js"
};
static const unsigned char file_exposure_js[] = {
#embed "Assets/exposure.js"
};
static const unsigned char file_files_js[] = {
#embed "Assets/files.js"
};
static const unsigned char file_find_js[] = {
#embed "Assets/find.js"
};
static const unsigned char file_form_js[] = {
#embed "Assets/form.js"
};
static const unsigned char file_helm_js[] = {
#embed "Assets/helm.js"
};
static const unsigned char file_https_js[] = {
#embed "Assets/https.js"
};
static const unsigned char file_hub_js[] = {
#embed "Assets/hub.js"
};
static const unsigned char file_icons_svg[] = {
#embed "Assets/icons.svg"
};
static const unsigned char file_images_js[] = {
#embed "Assets/images.js"
};
static const unsigned char file_index_html[] = {
#embed "Assets/index.html"
};
static const unsigned char file_inputs_js[] = {
#embed "Assets/inputs.js"
};
static const unsigned char file_jobs_js[] = {
#embed "Assets/jobs.js"
};
static const unsigned char file_libraries_js[] = {
#embed "Assets/libraries.js"
};
static const unsigned char file_library_js[] = {
#embed "Assets/library.js"
};
static const unsigned char file_logs_js[] = {
#embed "Assets/logs.js"
};
static const unsigned char file_main_js[] = {
#embed "Assets/main.js"
};
static const unsigned char file_membership_js[] = {
#embed "Assets/membership.js"
};
static const unsigned char file_models_js[] = {
#embed "Assets/models.js"
};
static const unsigned char file_network_js[] = {
#embed "Assets/network.js"
};
static const unsigned char file_nodes_js[] = {
#embed "Assets/nodes.js"
};
static const unsigned char file_notify_js[] = {
#embed "Assets/notify.js"
};
static const unsigned char file_overview_js[] = {
#embed "Assets/overview.js"
};
static const unsigned char file_parts_js[] = {
#embed "Assets/parts.js"
};
static const unsigned char file_plan_js[] = {
#embed "Assets/plan.js"
};
static const unsigned char file_policies_js[] = {
#embed "Assets/policies.js"
};
static const unsigned char file_profile_js[] = {
#embed "Assets/profile.js"
};
static const unsigned char file_progress_js[] = {
#embed "Assets/progress.js"
};
static const unsigned char file_project_js[] = {
#embed "Assets/project.js"
};
static const unsigned char file_quotas_js[] = {
#embed "Assets/quotas.js"
};
static const unsigned char file_registries_js[] = {
#embed "Assets/registries.js"
};
static const unsigned char file_replica_js[] = {
#embed "Assets/replica.js"
};
static const unsigned char file_resources_js[] = {
#embed "Assets/resources.js"
};
static const unsigned char file_risks_js[] = {
#embed "Assets/risks.js"
};
static const unsigned char file_routes_js[] = {
#embed "Assets/routes.js"
};
static const unsigned char file_scans_js[] = {
#embed "Assets/scans.js"
};
static const unsigned char file_schema_js[] = {
#embed "Assets/schema.js"
};
static const unsigned char file_search_js[] = {
#embed "Assets/search.js"
};
static const unsigned char file_secrets_js[] = {
#embed "Assets/secrets.js"
};
static const unsigned char file_security_js[] = {
#embed "Assets/security.js"
};
static const unsigned char file_session_js[] = {
#embed "Assets/session.js"
};
static const unsigned char file_settings_js[] = {
#embed "Assets/settings.js"
};
static const unsigned char file_shell_js[] = {
#embed "Assets/shell.js"
};
static const unsigned char file_signon_js[] = {
#embed "Assets/signon.js"
};
static const unsigned char file_sizing_js[] = {
#embed "Assets/sizing.js"
};
static const unsigned char file_source_js[] = {
#embed "Assets/source.js"
};
static const unsigned char file_spec_js[] = {
#embed "Assets/spec.js"
};
static const unsigned char file_sso_js[] = {
#embed "Assets/sso.js"
};
static const unsigned char file_state_js[] = {
#embed "Assets/state.js"
};
static const unsigned char file_table_js[] = {
#embed "Assets/table.js"
};
static const unsigned char file_tar_js[] = {
#embed "Assets/tar.js"
};
static const unsigned char file_targets_js[] = {
#embed "Assets/targets.js"
};
static const unsigned char file_templates_js[] = {
#embed "Assets/templates.js"
};
static const unsigned char file_terminal_js[] = {
#embed "Assets/terminal.js"
};
static const unsigned char file_theme_js[] = {
#embed "Assets/theme.js"
};
static const unsigned char file_timeline_js[] = {
#embed "Assets/timeline.js"
};
static const unsigned char file_tokens_js[] = {
#embed "Assets/tokens.js"
};
static const unsigned char file_update_js[] = {
#embed "Assets/update.js"
};
static const unsigned char file_upload_js[] = {
#embed "Assets/upload.js"
};
static const unsigned char file_usage_js[] = {
#embed "Assets/usage.js"
};
static const unsigned char file_views_js[] = {
#embed "Assets/views.js"
};
static const unsigned char file_volumes_js[] = {
#embed "Assets/volumes.js"
};
static const unsigned char file_weights_js[] = {
#embed "Assets/weights.js"
};
static const unsigned char file_words_js[] = {
#embed "Assets/words.js"
};

#define FILE_OF(name, bytes) {name, bytes, sizeof(bytes)}
static const struct page_file files[] = {
    FILE_OF("action.js", file_action_js),
    FILE_OF("admission.js", file_admission_js),
    FILE_OF("alerts.js", file_alerts_js),
    FILE_OF("api.js", file_api_js),
    FILE_OF("app.css", file_app_css),
    FILE_OF("app.js", file_app_js),
    FILE_OF("appearance.js", file_appearance_js),
    FILE_OF("apps.js", file_apps_js),
    FILE_OF("autoscale.js", file_autoscale_js),
    FILE_OF("backups.js", file_backups_js),
    FILE_OF("buckets.js", file_buckets_js),
    FILE_OF("chart.js", file_chart_js),
    FILE_OF("checkup.js", file_checkup_js),
    FILE_OF("cluster.js", file_cluster_js),
    FILE_OF("clusters.js", file_clusters_js),
    FILE_OF("command.js", file_command_js),
    FILE_OF("compliance.js", file_compliance_js),
    FILE_OF("databases.js", file_databases_js),
    FILE_OF("definition.js", file_definition_js),
    FILE_OF("deploy.js", file_deploy_js),
    FILE_OF("discovery.js", file_discovery_js),
    FILE_OF("dom.js", file_dom_js),
    FILE_OF("early.js", file_early_js),
    FILE_OF("editor.js", file_editor_js),
    FILE_OF("exposure.js", file_exposure_js),
    FILE_OF("files.js", file_files_js),
    FILE_OF("find.js", file_find_js),
    FILE_OF("form.js", file_form_js),
    FILE_OF("helm.js", file_helm_js),
    FILE_OF("https.js", file_https_js),
    FILE_OF("hub.js", file_hub_js),
    FILE_OF("icons.svg", file_icons_svg),
    FILE_OF("images.js", file_images_js),
    FILE_OF("index.html", file_index_html),
    FILE_OF("inputs.js", file_inputs_js),
    FILE_OF("jobs.js", file_jobs_js),
    FILE_OF("libraries.js", file_libraries_js),
    FILE_OF("library.js", file_library_js),
    FILE_OF("logs.js", file_logs_js),
    FILE_OF("main.js", file_main_js),
    FILE_OF("membership.js", file_membership_js),
    FILE_OF("models.js", file_models_js),
    FILE_OF("network.js", file_network_js),
    FILE_OF("nodes.js", file_nodes_js),
    FILE_OF("notify.js", file_notify_js),
    FILE_OF("overview.js", file_overview_js),
    FILE_OF("parts.js", file_parts_js),
    FILE_OF("plan.js", file_plan_js),
    FILE_OF("policies.js", file_policies_js),
    FILE_OF("profile.js", file_profile_js),
    FILE_OF("progress.js", file_progress_js),
    FILE_OF("project.js", file_project_js),
    FILE_OF("quotas.js", file_quotas_js),
    FILE_OF("registries.js", file_registries_js),
    FILE_OF("replica.js", file_replica_js),
    FILE_OF("resources.js", file_resources_js),
    FILE_OF("risks.js", file_risks_js),
    FILE_OF("routes.js", file_routes_js),
    FILE_OF("scans.js", file_scans_js),
    FILE_OF("schema.js", file_schema_js),
    FILE_OF("search.js", file_search_js),
    FILE_OF("secrets.js", file_secrets_js),
    FILE_OF("security.js", file_security_js),
    FILE_OF("session.js", file_session_js),
    FILE_OF("settings.js", file_settings_js),
    FILE_OF("shell.js", file_shell_js),
    FILE_OF("signon.js", file_signon_js),
    FILE_OF("sizing.js", file_sizing_js),
    FILE_OF("source.js", file_source_js),
    FILE_OF("spec.js", file_spec_js),
    FILE_OF("sso.js", file_sso_js),
    FILE_OF("state.js", file_state_js),
    FILE_OF("table.js", file_table_js),
    FILE_OF("tar.js", file_tar_js),
    FILE_OF("targets.js", file_targets_js),
    FILE_OF("templates.js", file_templates_js),
    FILE_OF("terminal.js", file_terminal_js),
    FILE_OF("theme.js", file_theme_js),
    FILE_OF("timeline.js", file_timeline_js),
    FILE_OF("tokens.js", file_tokens_js),
    FILE_OF("update.js", file_update_js),
    FILE_OF("upload.js", file_upload_js),
    FILE_OF("usage.js", file_usage_js),
    FILE_OF("views.js", file_views_js),
    FILE_OF("volumes.js", file_volumes_js),
    FILE_OF("weights.js", file_weights_js),
    FILE_OF("words.js", file_words_js),
};

const struct page_file *page_file_at(size_t number) {
    return number < sizeof(files) / sizeof(files[0]) ? &files[number] : NULL;
}
